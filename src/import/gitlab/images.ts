/** Translates a GitLab job's `image` and `services` into containers. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { containerOf, needsImage, serviceName, unneededImageNote } from '../containers.ts';
import { Draft } from '../draft.ts';
import { at, has, markRead, subtreeText, without, type YamlValue } from '../yaml-access.ts';
import type { Job } from './jobs.ts';
import { definitionsOf, type Variables } from './variables.ts';

/** The ports of common images that expose more than one. */
const PORTS = new Map([
  ['elasticsearch', 9200],
  ['mysql', 3306],
  ['opensearch', 9200],
  ['rabbitmq', 5672],
]);
/** An entrypoint that only starts the shell, as Skein does. */
const SHELL_ENTRYPOINT = /^(?:|(?:\/usr)?(?:\/bin\/)?(?:env|(?:ba)?sh)(?:\n-l?c|\n-l\n-c)?)$/;
/** A tag of a runner that most likely starts no Linux containers. */
const NATIVE_RUNNER =
  /(?<![a-z])(?:mac|macosx?|osx|darwin|ios|xcode|win|windows|\w*bsd|shell)(?![a-z])/i;
const CHANGES_THE_SYSTEM = /(?:^|[\s;&|(])(?:sudo|apt-get|apt|apk|yum|dnf|zypper) /;

export function containerOfJob(
  { node: job }: Job,
  variables: Variables,
  scripts: readonly string[],
  values: readonly string[],
): YamlValue | undefined {
  const { read } = variables;
  const node = at(job, 'image');
  const name = read.named(node, 'name');
  const tags = variables.expand(subtreeText(at(job, 'tags')), job);
  const native = /docker|linux|kubernetes/i.test(tags) ? undefined : NATIVE_RUNNER.exec(tags)?.[0];
  if (name !== undefined && native !== undefined)
    read.notes[has(job, 'services') ? 'attention' : 'check'](
      at(job, 'tags')!,
      `the image ${quote(subtreeText(markRead(node)))} is not used, because the job is for a ${quote(native)} runner`,
      'if that runner starts Linux containers, add `container` to the module',
    );
  if (node === undefined || name === undefined || native !== undefined) {
    if (scripts.some((script) => CHANGES_THE_SYSTEM.test(script)))
      read.notes.attention(
        at(job, 'script') ?? job,
        'the job changes the system, but runs in no image',
        "set `container` to the runner's default image",
      );
    return undefined;
  }
  const entrypoint = read.texts(at(node, 'entrypoint')).join('\n');
  if (/^\/usr\/bin\/env\nPATH=\S+$/.test(entrypoint))
    read.notes.info(
      node,
      `the entrypoint ${quote(entrypoint)} is not run`,
      "the image's PATH applies",
    );
  else if (!SHELL_ENTRYPOINT.test(entrypoint))
    read.notes.attention(
      node,
      `the entrypoint ${quote(entrypoint)} is not run`,
      'call it in the script',
    );
  const image = imageOf(name, node, variables);
  const options = ['user', 'platform'].flatMap((key) => {
    const value = read.text(at(read.map(at(node, 'docker')), key));
    return value === undefined ? [] : `--${key} ${variables.expand(value, node)}`;
  });
  const isPlain = options.length === 0 && !has(job, 'services');
  if (!isPlain || needsImage(image, scripts, values)) return containerOf(image, options.join(' '));
  read.notes.info(node, ...unneededImageNote(image));
  return undefined;
}

function imageOf(name: string, node: InputNode, variables: Variables): string {
  const image = variables.expand(name, node);
  if (!/\{\{ (?:env|secrets)\./.test(image)) return image;
  const what = `the image ${quote(name)} depends on a secret or a dotenv report`;
  variables.read.notes.attention(node, what, 'name it in `container`');
  return 'unknown';
}

export function servicesOf(job: Job, variables: Variables): Draft {
  const { read } = variables;
  const services = new Draft();
  for (const node of read.flatList(at(job.node, 'services')) ?? []) {
    const image = imageOf(read.named(node, 'name') ?? 'unknown', node, variables);
    if (/(?:^|\/)docker:.*dind/.test(image)) {
      read.notes.attention(
        markRead(node),
        `the service ${quote(subtreeText(node))} runs Docker in Docker`,
        "use the node's engine: remove `container` and DOCKER_HOST, and set `requires: { tools: docker }`",
      );
      continue;
    }
    const own = definitionsOf(at(node, 'variables'), read);
    const visible = variables.with(own);
    const env = [...new Set([...job.ownNames, ...own.keys()])]
      .map((name) => [name, visible.expand(`$${name}`, node)] as const)
      .filter(([, value]) => !value.includes('{{ env.'));
    const name = hostOf(image, node, job);
    if (!has(job.node, 'image'))
      read.notes.attention(
        node,
        `the service ${quote(name)} has that host name only in a container`,
        "set `container` to the runner's default image",
      );
    const service = new Draft()
      .set('container', image)
      .set('container-port', PORTS.get(image.replaceAll(/^.*\/|[:@].*$/g, '')))
      .set('env', Object.fromEntries(env));
    if (services.get(name) === undefined) services.set(name, service);
    else read.notes.attention(node, `two services are named ${quote(name)}`, 'add the second one');
  }
  return services;
}

/** A service has several host names in GitLab, and one here: the one that the job mentions. */
function hostOf(image: string, node: InputNode, { node: job, variables, ownNames }: Job): string {
  const { read } = variables;
  const aliases = read.text(at(node, 'alias'))?.split(/[\s,]+/) ?? [];
  const path = image.replace(/:[^/]*$|@.*$/, '').replace(/:\d+\//, '/');
  const names = [...aliases, path.replaceAll('/', '-'), path.replaceAll('/', '__')];
  const rest = without(job, 'services');
  const text = [subtreeText(rest), ...ownNames.map((name) => variables.written(name))].join('\n');
  const name = serviceName(names.find((each) => text.includes(each)) ?? names[0]!);
  if (new Set(names).size > 1)
    read.notes.info(
      node,
      `the service ${quote(name)} has no other host name`,
      `in GitLab it has ${[...new Set(names)].join(', ')}`,
    );
  return name;
}
