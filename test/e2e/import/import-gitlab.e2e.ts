/** An imported GitLab pipeline runs the jobs that GitLab would, with their files and variables. */
import assert from 'node:assert/strict';
import { scenario } from '../support/scenario.ts';
import { IMPORT_NODE } from './node.ts';
import { Workspace } from '../support/workspace.ts';

const DATA = `variables: { PLACE: $CI_PROJECT_DIR/$NAME, NAME: all, FLAG: yes, RAW: { value: a$b, expand: false } }
compile:
  stage: build
  script:
    - mkdir -p out/a dir/sub pkg-1/lib && touch out/a/file dir/sub/.hidden pkg-1/lib/x top
    - printf VERSION=7 > build.env
    - TAG=not-reported
  artifacts: { paths: [out/a/file, dir/sub, pkg-*, top, missing], reports: { dotenv: build.env } }
parts:
  stage: build
  parallel: { matrix: [{ PART: [p, q] }] }
  script: [mkdir -p parts/all, 'touch parts/all/$PART-$CI_NODE_INDEX parts/$PART']
  artifacts: { paths: [parts/all, parts/p] }
omitted: { stage: build, rules: [{ when: never }], script: touch never, artifacts: { paths: [never] } }
use:
  variables: { NAME: own, TAG: v$VERSION-$CI_COMMIT_REF_SLUG }
  before_script: [local=kept, cd out]
  script:
    - echo "files" $(cd .. && find dir out parts pkg-1 top -type f | LC_ALL=C sort)
    - echo "values $local $FLAG $RAW $TAG \${PLACE#"$CI_PROJECT_DIR"}"
    - exit 3
  after_script: ['echo "after $CI_JOB_STATUS [$local]" top*', exit 1]
  allow_failure: { exit_codes: 3 }
child:
  stage: deploy
  variables: { TARGET: staging }
  trigger: { include: child.yml, strategy: depend }
  rules: [{ exists: [child.yml], if: $CI_COMMIT_BRANCH || $CI_COMMIT_TAG }]
absent: { stage: deploy, script: exit 1, rules: [{ exists: [Dockerfile] }] }
`;

const FLOW = `optional: { stage: build, when: manual, script: echo ran optional }
omitted: { stage: build, rules: [{ if: $WANTED }], script: echo ran omitted }
broken: { script: exit 1 }
behind-manual: { needs: [optional], script: echo ran behind-manual }
despite-manual: { needs: [optional], when: always, script: echo ran despite-manual }
sometimes-manual: { stage: build, rules: [{ if: $UNSET, when: manual }, { when: on_success }], script: echo ran sometimes-manual }
behind-omitted: { needs: [{ job: omitted, optional: true }], script: echo ran behind-omitted }
deploy: { stage: deploy, script: echo ran deploy }
rescue: { stage: deploy, when: on_failure, script: echo ran rescue }
tidy: { stage: deploy, when: always, script: echo ran tidy }
behind-tidy: { stage: deploy, needs: [tidy], script: echo ran behind-tidy }
`;

const FAILED = `variables: { MODE: fast }
kept:
  stage: build
  cache: { paths: [.deps] }
  before_script: [test ! -e .deps, mkdir .deps, touch .deps/broken]
  script: [mkdir -p out/a, touch out/kept out/a/x.o out/.y.o, echo STACK=s1 > job.env, exit 1]
  artifacts: { when: always, paths: [out], exclude: ['out/**/*.o'], reports: { dotenv: job.env } }
dropped:
  stage: build
  script: [mkdir out, touch out/dropped, exit 3]
  allow_failure: { exit_codes: 3 }
  artifacts: { paths: [out] }
strict:
  stage: build
  script: exit 3
  allow_failure: { exit_codes: 3 }
  rules: [{ if: $MODE == "fast", allow_failure: false }, { when: on_success }]
evidence:
  stage: build
  parallel: 2
  script: [mkdir out, touch out/evidence-$CI_NODE_INDEX, test $CI_NODE_INDEX = 1]
  artifacts: { when: on_failure, paths: [out] }
reported:
  stage: build
  script: [mkdir out, touch out/reported junit.xml, exit 1]
  artifacts: { paths: [out], reports: { junit: junit.xml } }
behind-kept: { needs: [kept], script: echo ran behind-kept }
behind-strict: { needs: [strict], script: echo ran behind-strict }
tidy:
  when: on_failure
  inherit: { variables: false }
  rules: [{ if: $MODE == null }]
  script: echo "tidy $STACK [$MODE]" $(find out -type f | sort)
`;

const REFUSED = `build: { rules: [{ if: $MODE != "broken" }], script: echo ran build }
check: { needs: [build], script: echo ran check }
tidy: { stage: deploy, when: always, script: echo ran tidy }
push: { rules: [{ if: $MODE == "release" }], image: $CI_REGISTRY/tools, script: echo ran push }
`;

const GATE = `gate: { stage: build, rules: [{ when: manual }], script: echo ran gate }
rollout: { when: delayed, start_in: 1 second, script: echo ran rollout }
`;

const REFS = `branch: { rules: [{ if: $CI_COMMIT_BRANCH }], script: echo ran branch }
tag: { rules: [{ if: $CI_COMMIT_TAG }], script: echo ran tag }
request: { only: [merge_requests], script: echo ran request }
`;

scenario(
  "imported GitLab pipelines run with GitLab's semantics",
  IMPORT_NODE,
  async (cluster, step) => {
    const user = new Workspace(cluster, {
      'data.yml': DATA,
      'child.yml': 'deploy: { script: echo "to $TARGET as $CI_PIPELINE_SOURCE" }',
      'flow.yml': FLOW,
      'failed.yml': FAILED,
      'refused.yml': REFUSED,
      'gate.yml': GATE,
      'refs.yml': REFS,
    });
    const run = async (name: string, flags: string): ReturnType<typeof user.run> => {
      if (user.find(`${name}.yaml`).length === 0) {
        const imported = await user.run(
          `skein pipeline import ${name}.yml --out ${name}.yaml --strict`,
        );
        assert.equal(imported.code, 0, imported.stderr);
      }
      return user.run(`skein run ${name}.yaml ${flags}`);
    };
    const ran = (log: string): string[] =>
      Array.from(log.matchAll(/\| ran (\S+)$/gm), ([, job]) => job!).toSorted();

    await step('artifacts, variables and scripts reach the jobs', async () => {
      const refs = '-p CI_COMMIT_BRANCH=Fix/A';
      const { code, stdout, stderr } = await run('data', `--logs ${refs}`);
      assert.equal(code, 0, stdout + stderr);
      for (const line of [
        'files dir/sub/.hidden out/a/file parts/all/p-1 parts/all/q-2 parts/p pkg-1/lib/x top',
        'values kept true a$b v7-fix-a /own',
        'after failed [] top',
        'to staging as parent_pipeline',
      ])
        assert.ok(stdout.includes(`| ${line}\n`), `no "${line}" in ${stdout}`);
    });

    await step('omitted, skipped and manual jobs stay distinct', async () => {
      const usual = [
        'behind-omitted',
        'behind-tidy',
        'despite-manual',
        'rescue',
        'sometimes-manual',
        'tidy',
      ];
      const unasked = await run('flow', '--logs');
      assert.deepEqual([unasked.code, ran(unasked.stdout)], [2, []]);
      const plain = await run('flow', '--logs -p UNSET= -p WANTED=');
      assert.deepEqual([plain.code, ran(plain.stdout)], [1, usual]);
      const asked = await run('flow', '--logs -p run-optional=true -p UNSET= -p WANTED=1');
      assert.deepEqual(
        ran(asked.stdout),
        [...usual, 'behind-manual', 'omitted', 'optional'].toSorted(),
      );
    });

    await step(
      'a failed job passes on the artifacts that GitLab keeps, and no others',
      async () => {
        const { code, stdout } = await run('failed', '--logs');
        assert.deepEqual([code, ran(stdout)], [1, []]);
        assert.ok(stdout.includes('| tidy s1 [] out/evidence-2 out/kept\n'), stdout);
        // The script would stop early if its cache had been saved.
        const again = await user.run(`${/skein runs rerun \S+ --failed/.exec(stdout)![0]} --logs`);
        assert.ok(
          again.stdout.includes('| tidy s1 [] out/evidence-2 out/kept\n'),
          again.stdout + again.stderr,
        );
      },
    );

    await step('no job runs if a needed job or variable is missing', async () => {
      for (const [mode, why] of [
        ['broken', /check needs build/],
        ['release', /pass -p CI_REGISTRY=/],
      ] as const) {
        const { code, stdout } = await run('refused', `--logs -p MODE=${mode}`);
        assert.deepEqual([code, ran(stdout)], [1, []]);
        assert.match(stdout, why);
      }
      const { code, stdout } = await run('refused', '--logs -p MODE=');
      assert.deepEqual([code, ran(stdout)], [0, ['build', 'check', 'tidy']]);
    });

    await step('tag, branch and merge request runs are mutually exclusive', async () => {
      const jobs = async (flags: string): Promise<string[]> =>
        ran((await run('refs', `--logs ${flags}`)).stdout);
      await user.run('git init -q -b main');
      await user.run('git -c user.name=T -c user.email=t@example.org commit -q --allow-empty -m x');
      assert.deepEqual(await jobs('-p CI_COMMIT_TAG=v1'), ['tag']);
      assert.deepEqual(await jobs('-p CI_PIPELINE_SOURCE=merge_request_event'), ['request']);
      await user.run('git tag v1');
      assert.deepEqual(await jobs(''), ['tag']);
      assert.deepEqual(await jobs('-p CI_COMMIT_BRANCH=main'), ['branch']);
    });

    await step('a blocking manual job holds back later stages until it is approved', async () => {
      const runId = (await run('gate', '--detach')).stdout.trim();
      const approved = await user.run(`skein runs approve ${runId} gate-approval`);
      assert.equal(approved.code, 0, approved.stderr);
      const { code, stdout } = await user.run(`skein runs watch ${runId} --logs`);
      assert.deepEqual([code, ran(stdout)], [0, ['gate', 'rollout']]);
    });
  },
);
