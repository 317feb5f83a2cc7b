/**
 * Translates the values that GitHub supplies: `github.*`, `runner.*`, `vars.*`, `inputs.*` and
 * `secrets.*`. A value that the checkout cannot tell becomes a required parameter.
 */
import type { InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { property } from '../../expression-text.ts';
import type { Notes } from '../../notes.ts';
import { Untranslatable } from '../../untranslatable.ts';
import { peek, textOf, textsOf, type YamlMap } from '../../yaml-access.ts';
import { namedEntries } from '../typed-values.ts';
import { declaredEvents, eventsOf, fieldType, FOLLOWED, isForTags, mayHave } from './events.ts';
import {
  BOOLEAN,
  call,
  compared,
  concatenated,
  constant,
  either,
  entryNamed,
  oneOf,
  reference,
  SYSTEM,
  textReference,
  UNKNOWN,
  withEffect,
  type Known,
  type Term,
} from './term.ts';

const EVENT = 'github.event_name';
const TAG_REF = "git.tag && format('refs/tags/{0}', git.tag)";
const PULL_REF = "git.pull-request && format('refs/pull/{0}/merge', git.pull-request)";
/** Without a pull request, the branch stands in for its number. */
const REVIEW_REF =
  "case(git.event == 'schedule', git.ref, format('refs/pull/{0}/merge', git.branch))";
const IS_REVIEW = "startsWith(params.github_event_name, 'pull_request')";

const CONSTANTS: Readonly<Record<string, string>> = {
  api_url: 'https://api.github.com',
  graphql_url: 'https://api.github.com/graphql',
  run_attempt: '1',
  server_url: 'https://github.com',
};
/** The properties of `github` that only the user can supply. */
const ASKED =
  /^(?:actor|actor_id|ref_protected|repository_id|repository_owner_id|repositoryurl|retention_days|run_number|triggering_actor|workflow_ref|workflow_sha)$/;
/** Payload fields that repeat a property of `github`. */
const ALIASES: Readonly<Record<string, string>> = {
  'head_commit.id': 'sha',
  'pull_request.base.ref': 'base_ref',
  'pull_request.head.ref': 'head_ref',
  'pull_request.head.sha': 'sha',
  'release.tag_name': 'ref_name',
  'repository.full_name': 'repository',
  'repository.owner.login': 'repository_owner',
};
const FROM_CHECKOUT: Readonly<Record<string, string>> = {
  'github.sha': 'git.commit',
  'github.repository': 'git.repository',
  'github.head_ref': `git.head-branch || ${IS_REVIEW} && git.branch || ''`,
  'github.base_ref': `git.base-branch || ${IS_REVIEW} && git.default-branch || ''`,
  'github.event.before': 'git.last-passed',
  'github.event.number': 'git.pull-request',
  'github.event.pull_request.number': 'git.pull-request',
  'github.event.pull_request.head.sha': 'git.pull-request && git.commit',
  'github.event.repository.default_branch': 'git.default-branch',
  'github.event.head_commit.message': "case(git.event == 'pull-request', '', git.message)",
};

export class GithubValues {
  /** The workflow's events, starting with the default. */
  readonly events: readonly string[];
  /** Whether the workflow depends on the event's name. Other values also declare its parameter. */
  readsEvent = false;
  /** The expression over `git` for the full name of the branch or tag. */
  readonly checkoutRef: string;
  readonly #root: InputNode;
  readonly #notes: Notes;
  readonly #params = new Map<string, YamlMap>();
  /** The values that are taken to be missing, as for the default event, with their payload keys. */
  readonly #missing = new Map<string, string>();
  /** Defaults for needed fields if the event is read, so a plain run can be a pull request. */
  readonly #reviewDefaults = new Map<string, string>();

  constructor(root: InputNode, notes: Notes) {
    this.#root = root;
    this.#notes = notes;
    this.events = eventsOf(root);
    const event = this.events[0]!;
    const usual = isForTags(root, event) ? `${TAG_REF} || git.ref` : 'git.ref';
    this.checkoutRef = `${PULL_REF} || ${event === 'pull_request' ? REVIEW_REF : usual}`;
  }

  /** Whether a value is taken to be missing although a pushed commit or pull request has it. */
  get lacksPayload(): boolean {
    const followed = this.events.filter((name) => name === 'push' || name === 'pull_request');
    return [...this.#missing.values()].some((key) => followed.some((name) => mayHave(name, key)));
  }

  isDeclared(name: string): boolean {
    return this.#params.has(name);
  }

  /** A field that is missing for the default event must not stay empty for an event that has it. */
  params(): Record<string, YamlMap> {
    const params = Object.fromEntries(this.#params);
    for (const [name, fallback] of this.readsEvent ? this.#reviewDefaults : [])
      params[name] = { ...params[name], default: fallback };
    const { github_event_name: event } = params;
    if (event === undefined || this.#missing.size === 0) return params;
    const keys = [...this.#missing.values()];
    const isAllowed = (name: string): boolean => !keys.some((key) => mayHave(name, key));
    if (peek(this.#root, 'on', 'workflow_call') !== undefined)
      for (const name of Array.from(this.#missing.keys(), paramName)) {
        const { required: _, ...spec } = params[name] ?? {};
        if (Object.hasOwn(params, name)) params[name] = spec;
      }
    else if (!this.events.every(isAllowed))
      params['github_event_name'] = {
        ...event,
        // A followed repository can give any workflow a schedule.
        enum: [...new Set([...this.events, 'schedule'])].filter(isAllowed),
        description: `github.event_name in GitHub Actions. To allow another event, add it here and supply ${[...this.#missing.keys()].join(', ')}`,
      };
    return params;
  }

  /** @param path The names after `github`, in lower case. */
  github(path: readonly string[], isContainer = false): Term {
    const [name = '', ...rest] = path;
    const written = ['github', ...path].join('.');
    if (name === 'event') return this.#payload(rest, isContainer);
    if (rest.length > 0) throw unsupported(written);
    if (Object.hasOwn(CONSTANTS, name)) return constant(CONSTANTS[name]!);
    if (ASKED.test(name) || ['ref', 'sha', 'repository'].includes(name))
      return this.#param(written, name === 'ref_protected' ? 'boolean' : 'string');
    switch (name) {
      case 'event_name':
        return withEffect(this.#param(written), () => void (this.readsEvent = true));
      case 'ref_name':
        return call('extract', this.github(['ref']), constant('^(?:refs/[^/]+/)?(.*)'));
      case 'ref_type': {
        const isTag = call('startsWith', this.github(['ref']), constant('refs/tags/'));
        return call('case', isTag, constant('tag'), constant('branch'));
      }
      case 'repository_owner':
        return call('extract', this.github(['repository']), constant('^([^/]*)'));
      case 'head_ref':
      case 'base_ref':
        return this.#branch(written);
      case 'workspace':
        return textReference('paths.work', SYSTEM);
      case 'run_id':
        return textReference('run.id', SYSTEM);
      case 'token':
        return this.secret('GITHUB_TOKEN');
      case 'workflow': {
        const title = textOf(peek(this.#root, 'name'));
        return title === undefined ? textReference('run.name') : constant(title);
      }
      default:
        throw unsupported(written);
    }
  }

  /** If a plain run is a pull request, it has branches that a scheduled run must not see. */
  #branch(written: string): Term {
    const isReview = this.events[0]!.startsWith('pull_request');
    const term = [...this.#param(EVENT).effects.keys()].reduce(withEffect, this.#param(written));
    return withEffect(term, (_, __, isGroup) => void (this.readsEvent ||= isReview && !isGroup));
  }

  #payload(path: readonly string[], isContainer: boolean): Term {
    const [key, ...rest] = path;
    const field = path.join('.');
    const written = ['github.event', ...path].join('.');
    if (key === undefined) throw unsupported(written);
    if (key === 'inputs') return this.#eventInput(rest);
    const event = this.events[0]!;
    const isPresent = mayHave(event, key);
    if (isContainer && isPresent) throw unsupported(written);
    if (isContainer) return this.#absent(constant(null), written, key);
    if (isPresent && Object.hasOwn(ALIASES, field)) return this.github([ALIASES[field]!]);
    if (/^pull_request\.(?:base|head)\.ref$/.test(field)) return this.#branch(written);
    if (field === 'ref' && /^(?:push|workflow_dispatch)$/.test(event)) return this.github(['ref']);
    if (field === 'after' && event === 'push') return this.github(['sha']);
    if (field === 'before' && !isPresent && declaredEvents(this.#root).includes('push'))
      return this.#pushedBefore(written);
    if (field === 'repository.name')
      return call('extract', this.github(['repository']), constant('([^/]*)$'));
    const owners = this.events.filter((name) => mayHave(name, key)).join();
    if (!isPresent && owners === 'pull_request' && !peek(this.#root, 'on', 'workflow_call')) {
      if (field === 'number' || field === 'pull_request.number')
        return this.#pullField(written, 0, `git.pull-request || case(${IS_REVIEW}, '', 0)`);
      if (field === 'pull_request.head.sha')
        return this.#pullField(written, '', `${IS_REVIEW} && git.commit || ''`);
    }
    const term = this.#param(written, fieldType(path.at(-1)!), !isPresent);
    return isPresent ? term : this.#absent(term, written, key);
  }

  /** A plain run stands for another event, which has no such field. */
  #pushedBefore(written: string): Term {
    const fallback = `\${{ (${FOLLOWED.push}) && git.last-passed || '' }}`;
    const name = paramName(written);
    return withEffect(this.#param(written), () => {
      this.#params.set(name, { ...this.#params.get(name), default: fallback });
    });
  }

  /** The parameter is `none` without a pull request. */
  #pullField(written: string, none: 0 | '', inReview: string): Term {
    const name = paramName(written);
    const value = this.#param(written, none === 0 ? 'integer' : 'string');
    const term = call('case', compared(value, '==', constant(none)), constant(null), value);
    return withEffect(term, (_, isNeeded) => {
      if (isNeeded) this.#reviewDefaults.set(name, `\${{ ${inReview} }}`);
      const fallback = `\${{ ${FROM_CHECKOUT[written]!} || ${none === 0 ? 0 : "''"} }}`;
      this.#params.set(name, { ...this.#params.get(name), default: fallback });
    });
  }

  #absent(term: Term, written: string, key: string): Term {
    return withEffect(term, (node, isNeeded, isGroup) => {
      if (isNeeded) this.#missing.set(written, key);
      else if (!isGroup) this.#guardFallback(node, written, key);
      const what = `${quote(written)} is empty, as for the event ${this.events[0]}`;
      if (term.isLiteral) this.#notes.info(node, what, 'add a parameter to supply it');
    });
  }

  /** Refuses a followed commit for which GitHub sends the field. A push rarely has a `base_ref`. */
  #guardFallback(node: InputNode, written: string, key: string): void {
    const event = ['action', 'number', 'pull_request'].includes(key) ? 'pull_request' : 'push';
    const mayOccur = declaredEvents(this.#root).some(
      (on) => on === event || on === 'workflow_call',
    );
    if (!mayOccur || !mayHave(event, key) || key === 'base_ref') return;
    const name = `github_${event}_fallbacks`;
    const description = `Accepts the fallbacks for fields that Skein lacks, such as ${written}`;
    const unlessFollowed = `\${{ !(${FOLLOWED[event]}) || null }}`;
    this.#params.set(name, { type: 'boolean', default: unlessFollowed, enum: [true], description });
    const what = `a followed ${event} is refused, because it lacks ${quote(written)}`;
    this.#notes.info(node, what, `to use the fallback, give ${name} the default true`);
  }

  #param(written: string, type = 'string', isOptional = false): Term {
    const name = paramName(written);
    const clash = `the input ${quote(name)} has the name of its parameter`;
    if (this.#declaredInput(name)) throw new Untranslatable(clash, 'rename the input');
    const fallback = isOptional ? undefined : this.#defaultOf(written);
    const spec = {
      ...(type === 'string' ? {} : { type }),
      ...(fallback === undefined ? {} : { default: fallback }),
      ...(isOptional ? { required: false } : {}),
      description: `${written} in GitHub Actions`,
    };
    const known = type === 'boolean' ? BOOLEAN : type === 'integer' ? SYSTEM : UNKNOWN;
    const isText = type === 'string' && !isOptional;
    return withEffect({ ...reference(`params.${name}`, known), isText }, (node) => {
      if (this.#params.has(name)) return;
      this.#params.set(name, spec);
      const source = written === EVENT ? 'the event of a plain run' : 'read from the checkout';
      const [kind, advice] = isOptional
        ? [`optional parameter ${name}`, `it is empty, as for the event ${this.events[0]}`]
        : fallback === undefined
          ? [`required parameter ${name}`, `pass -p ${name}=VALUE, or give it a default`]
          : [`parameter ${name}`, `it is ${source} unless you pass -p ${name}=VALUE`];
      const tags =
        written === 'github.ref' && !this.checkoutRef.includes(TAG_REF)
          ? '. On a branch it is never the tag of the commit: for that, check out the tag'
          : '';
      // A value that is read from the checkout is the one that GitHub would give.
      const isExact = fallback !== undefined && written !== EVENT && tags === '';
      if (!isExact) this.#notes.info(node, `${quote(written)} became the ${kind}`, advice + tags);
    });
  }

  #defaultOf(written: string): string | undefined {
    if (written === EVENT) return this.events[0];
    const name = written.replace(/event\.pull_request\.(base|head)\.ref$/, '$1_ref');
    const expression = written === 'github.ref' ? this.checkoutRef : FROM_CHECKOUT[name];
    return expression && `\${{ ${expression} }}`;
  }

  variable(name: string): Term {
    return this.#param(`vars.${name.toUpperCase()}`);
  }

  secret(written: string): Term {
    const name = written.toUpperCase();
    if (!/^[A-Z_]\w*$/.test(name)) throw unsupported(`secrets.${written}`);
    const term = textReference(`secrets.${name}`, { ...UNKNOWN, origin: 'secret' });
    const what = `the secret ${name} is not imported`;
    const advice = `run \`skein secret set ${name}\``;
    return withEffect(term, (node) => this.#notes.info(node, what, advice));
  }

  runner(name: string): Term {
    switch (name) {
      case 'os':
        return textReference('env.RUNNER_OS', oneOf('Linux', 'macOS', 'Windows'));
      case 'arch':
        return textReference('env.RUNNER_ARCH', oneOf('X64', 'ARM64', 'ARM', 'X86'));
      case 'name':
        return textReference('node.name');
      case 'temp':
      case 'tool_cache':
        return textReference('paths.temp', SYSTEM);
      case 'environment':
        return constant('self-hosted');
      case 'debug':
        return constant(null);
      default:
        throw unsupported(`runner.${name}`);
    }
  }

  input(name: string): Term {
    const found = this.#declaredInput(name);
    if (found === undefined)
      return empty(this.#notes, `inputs.${name}`, 'the workflow declares no such input');
    const [key, declarations] = found;
    const types = declarations.map((each) => textOf(peek(each, 'type')));
    const isText = !types.includes('boolean') && !types.includes('number');
    const known = either(...declarations.map(knownInput));
    const term = { ...reference(property('params', key), known), isText };
    if (this.events.length === 1 || peek(this.#root, 'on', 'workflow_call')) return term;
    // Other events have no inputs, not even their defaults.
    const isGiven = compared(this.#param(EVENT), '==', constant('workflow_dispatch'));
    return call('case', isGiven, term, constant(null));
  }

  /** The payload has every input as text. */
  #eventInput([name, ...rest]: readonly string[]): Term {
    if (name === undefined || rest.length > 0) throw unsupported('github.event.inputs');
    const isCalled = peek(this.#root, 'on', 'workflow_call') !== undefined;
    if (isCalled && !this.events.includes('workflow_dispatch'))
      throw new Untranslatable(
        'it reads an input of the calling workflow',
        'pass the value with `with`',
      );
    const term = this.input(name);
    return term.isLiteral ? term : concatenated([term]);
  }

  #declaredInput(name: string): readonly [string, readonly InputNode[]] | undefined {
    const found = ['workflow_dispatch', 'workflow_call'].flatMap((event) => {
      const entry = entryNamed(namedEntries(peek(this.#root, 'on', event, 'inputs')), name);
      return entry === undefined ? [] : [entry];
    });
    return found[0] && [found[0][0], found.map(([, value]) => value)];
  }
}

function paramName(written: string): string {
  return written.replaceAll(/\W/g, '_');
}

function knownInput(input: InputNode): Known {
  const type = textOf(peek(input, 'type'));
  const options = textsOf(peek(input, 'options'));
  const fallback = textOf(peek(input, 'default'));
  if (type === 'boolean') return BOOLEAN;
  if (type === 'number') return SYSTEM;
  if (type === 'choice' && options.length > 0) return { values: options, origin: 'file' };
  return fallback ? either(UNKNOWN, { values: [fallback], origin: 'file' }) : UNKNOWN;
}

export function unsupported(written: string): Untranslatable {
  const reason = `a pipeline has no equivalent of ${quote(written)}`;
  return new Untranslatable(reason, 'add a parameter for the value that you need');
}

/** Returns null for a name that does not exist, as GitHub does, with a note. */
export function empty(notes: Notes, written: string, reason: string): Term {
  const what = `${quote(written)} is always empty, because ${reason}`;
  return withEffect(constant(null), (node) => notes.info(node, what, 'check the name'));
}
