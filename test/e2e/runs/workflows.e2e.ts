/** Workflows that people wrote for other systems, imported and run to their end. Small scripts stand in for their tools. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { importPipeline } from '../../../src/import/import-definition.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { fixturePath, readFixture, skipWithout } from '../../fixtures/find.ts';

const own = join(import.meta.dirname, 'real');
const skip = skipWithout('ci-workflows');

const tools =
  'apt-get augur behave cargo clean_git_history codecov composer conventional_commits_linter cross curl gh git github_commit_status go go-junit-report golangci-lint gotestsum jq junit2html make npm npx php playwright qemu-aarch64 qemu-s390x release-cli sleep sudo validate_gradle_wrapper xvfb-maybe yarn'.split(
    ' ',
  );
/** What the commands find in their folder. */
const project: Readonly<Record<string, string>> = {
  'Cargo.toml': 'version = "15.0.0"\n',
  'config/dropped.txt': '',
  'data/zika.fasta': '',
  'end-to-end-tests/a': '',
  'test/bundler/esbuild/a': '',
  'test/bundler/webpack/a': '',
};
const ownTools =
  'gradlew runtest runtest-cluster runtest-moduleapi runtest-sentinel php/vendor/bin/phpstan php/vendor/bin/phpunit'.split(
    ' ',
  );

/** Makes the files that its arguments name as output, and nothing else. */
const tool = `#!/bin/sh
if [ "$1" = clone ]; then
  for folder; do :; done
  mkdir "$folder" && echo > "$folder/file"
fi
while [ $# -gt 0 ]; do
  case $1 in
    --output* | --node-data) [ -e "$2" ] || echo > "$2" ;;
    --target)
      mkdir -p "target/$2/release-lto"
      printf '#!/bin/sh\\n' > "target/$2/release-lto/rg"
      chmod +x "target/$2/release-lto/rg" ;;
  esac
  shift
done
`;

/** A container for others runs until it is stopped, and is ready at once. */
const docker = `#!/bin/sh
case $1 in
  inspect) case "$3" in *Health*) echo healthy ;; *) echo true ;; esac ;;
  run)
    while [ $# -gt 0 ]; do [ "$1" != --cidfile ] || id=$2; shift; done
    [ -z "$id" ] || { echo 1 > "$id"; exec tail -f /dev/null; } ;;
esac
`;

function write(path: string, text: string): void {
  mkdirSync(join(path, '..'), { recursive: true });
  writeFileSync(path, text);
  chmodSync(path, 0o755);
}

const values: Readonly<Record<string, string | boolean>> = {
  github_event_name: 'push',
  github_paths_match: true,
  github_repository: 'owner/project',
  'nodejs-version': '24',
};

/** Makes the edits that a user would make for one machine without containers or secrets. */
function forHere(yaml: string): string {
  const pipeline = parse(yaml.replaceAll(/\bsecrets\.\w+/g, "''")) as {
    concurrency?: unknown;
    params?: Record<string, { default?: unknown }>;
    source?: unknown;
    todo?: unknown;
    modules: Record<string, Record<string, unknown>>;
  };
  // It is for whole runs, and here all are parts of one.
  delete pipeline.concurrency;
  delete pipeline.todo;
  for (const [name, param] of Object.entries(pipeline.params ?? {}))
    if (name in values) param.default = values[name];
  // git is a stand-in here, so no module needs the repository.
  if (pipeline.source !== undefined) pipeline.source = '.';
  for (const module of Object.values(pipeline.modules)) {
    if (/"container"/.test(JSON.stringify(module['services'] ?? {}))) delete module['services'];
    for (const key of ['requires', 'todo', 'container']) delete module[key];
    if (!['run', 'steps', 'uses', 'wait'].some((key) => key in module)) module['run'] = 'true';
  }
  return stringify(pipeline);
}

/** What does not succeed: some workflows show failures, some jobs are for a release or a merge. */
const expected: Readonly<Record<string, string>> = {
  'commits-linter/binary': 'skipped',
  'commits-linter/commits': 'skipped',
  'commits-linter/format': 'skipped',
  'commits-linter/history': 'skipped',
  'commits-linter/lint': 'skipped',
  'commits-linter/publish': 'skipped',
  'fastify__fastify__ci/automerge': 'skipped',
  'fastify__fastify__ci/test-unit-custom': 'skipped',
  'gravatar/installable': 'skipped',
  'taskfile/fixtures': 'skipped',
  'taskfile/mocks': 'skipped',
  'taskfile/sleepit': 'skipped',
  'taskfile/test-all': 'skipped',
};

/** All as parts of one pipeline: those that are imported, and those that say real workflows in our own words. */
function writePipelines(folder: string): string {
  const modules: Record<string, { uses: string }> = {};
  const add = (name: string, yaml: string): void => {
    writeFileSync(join(folder, `${name}.yaml`), forHere(yaml));
    modules[name] = { uses: `./${name}.yaml` };
  };
  for (const name of readdirSync(own))
    add(basename(name, '.yaml'), readFileSync(join(own, name), 'utf8'));
  for (const name of readdirSync(fixturePath('ci-workflows'))) {
    const text = readFixture(`ci-workflows/${name}`);
    const [first] = importPipeline(text, name, () => undefined);
    // The checkout is on main, but one project's workflow runs only on master.
    add(name.replace(/\.ya?ml$/, ''), first!.yaml.replaceAll(/\bmaster\b/g, 'main'));
  }
  const all = join(folder, 'all.yaml');
  writeFileSync(all, stringify({ source: '.', modules }));
  return all;
}

scenario(
  'workflows imported from other systems run with the expected results',
  { skip, slots: 8 },
  async (cluster) => {
    const bin = join(cluster.root, 'bin');
    const folder = join(cluster.root, 'project');
    for (const name of tools) write(join(bin, name), tool);
    write(join(bin, 'docker'), docker);
    for (const name of ownTools) write(join(folder, name), tool);
    for (const [name, text] of Object.entries(project)) write(join(folder, name), text);
    const all = writePipelines(folder);
    const git =
      'git init -qb main && git add . && git -c user.name=t -c user.email=t@example.org commit -qm first';
    execSync(git, { cwd: folder });
    await cluster.launch('n0', { env: { PATH: `${bin}:${process.env['PATH']}` } });
    await cluster.ready();
    const cli = await runCli(cluster, ['run', all, '-d', '--data-dir', cluster.dataDir('n0')]);
    assert.equal(cli.code, 0, cli.stdout + cli.stderr);
    const { moduleList }: RunJson = await cluster.final(cli.stdout.trim());
    const others = moduleList.filter(({ phase }) => phase !== 'succeeded');
    assert.deepEqual(Object.fromEntries(others.map(({ name, phase }) => [name, phase])), expected);
  },
);
