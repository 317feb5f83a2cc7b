/** Finds the image that a name refers to in the cluster, and has it pulled if no node has it. */
import { sentence } from '../../core/cell/spec/sentences.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { ImageFailure, ImageId, ResolvedImage } from '../../ports/images.ts';
import type { NodeContext } from '../context.ts';
import { all, wait, type Flow } from '../flow.ts';
import { imageArchitecture, newest, possiblyNewer, ranked, type NodeReport } from './choose.ts';
import type { ImageHistory, ReadHistory } from './history.ts';
import { IMAGE_PULLERS_MAX } from './limits.ts';
import type { ImageRequests } from './requests.ts';
import { commaList } from '../../core/text/list.ts';

export interface Survey {
  readonly own: NodeReport;
  /** The reports of all nodes that answered, including this one. */
  readonly reports: readonly NodeReport[];
}

export class ImageResolver {
  readonly #context: NodeContext;
  readonly #requests: ImageRequests;
  readonly #readHistory: ReadHistory;

  constructor(context: NodeContext, requests: ImageRequests, readHistory: ReadHistory) {
    this.#readHistory = readHistory;
    this.#context = context;
    this.#requests = requests;
  }

  *resolve(name: string): Flow<ResolvedImage> {
    const before = yield* this.survey(name, '');
    if ('reason' in before) return before;
    const known = this.#choose(before);
    if (known !== undefined) return yield* this.#resolved(name, known, before);
    const puller = yield* this.pull(name, before);
    if (typeof puller !== 'string') return puller;
    const after = yield* this.survey(name, '');
    if ('reason' in after) return after;
    const id = this.#choose(after) ?? after.reports.find(({ node }) => node === puller)?.image;
    if (id !== undefined && id !== '') return yield* this.#resolved(name, id, before);
    const reason = `image ${name} was pulled by ${this.#context.nameOf(puller)}, which no longer reports it`;
    return { type: 'exhausted', reason };
  }

  *#resolved(name: string, id: ImageId, survey: Survey): Flow<ResolvedImage> {
    const answered = survey.reports.map(({ node }) => node);
    const query = { name, arch: this.#context.capabilities.arch, answered };
    const history = yield* wait<ImageHistory | undefined>((done) => this.#readHistory(query, done));
    const why = this.#offlineDoubt(id, survey, history) ?? this.#tagDoubt(survey);
    if (why === undefined) {
      const remark = this.#choiceRemark(name, survey, history?.offline ?? []);
      return { type: 'resolved', id, ...(remark !== undefined && { remark }) };
    }
    const warning = sentence('imageDoubtful', { image: name, why });
    this.#context.note('warn', 'image-doubtful', warning, { name, id });
    return { type: 'resolved', id, warning };
  }

  /** Looks for an image that won against the chosen one in an earlier run, and is out of reach. */
  #offlineDoubt(
    chosen: ImageId,
    { own, reports }: Survey,
    history: ImageHistory | undefined,
  ): string | undefined {
    const ageMs = newest(reports, own.nodeArchitecture)?.ageMs ?? Infinity;
    const changedAt = this.#context.ports.clock.wall() - ageMs;
    const lost = history?.uses.find(
      ({ id, submittedAt }) =>
        id !== chosen && submittedAt >= changedAt && reports.every(({ image }) => image !== id),
    );
    if (history === undefined || lost === undefined) return undefined;
    return `run ${lost.run} used another one, which may be on a node that is offline (${history.absent.join(', ')}). Start that node, or build the image again`;
  }

  #tagDoubt({ own, reports }: Survey): string | undefined {
    const chosen = newest(reports, own.nodeArchitecture);
    const other = chosen && possiblyNewer(reports, chosen);
    if (chosen === undefined || other === undefined) return undefined;
    const { nameOf } = this.#context;
    return `the run uses the one on ${nameOf(chosen.node)}, but podman cannot tell when ${nameOf(other.node)} tagged another. Remove the tag that you do not want`;
  }

  /**
   * Says where the image comes from if there may be another. No lookup can reveal a build on an
   * offline node that no run has used, or a tag that podman has set to the same image again.
   */
  #choiceRemark(
    name: string,
    { own, reports }: Survey,
    offline: readonly string[],
  ): string | undefined {
    const { nameOf } = this.#context;
    const chosen = newest(reports, own.nodeArchitecture);
    const others = reports
      .filter(
        ({ image, architecture }) =>
          architecture === chosen?.architecture && image !== chosen.image,
      )
      .map(({ node }) => nameOf(node));
    const clauses = [...nodesClause('older on', others), ...nodesClause('no answer from', offline)];
    if (clauses.length === 0 || name.includes('@')) return undefined;
    const origin = chosen === undefined ? '' : ` from ${nameOf(chosen.node)}`;
    return `chose image ${name}${origin} (${clauses.join(', ')})`;
  }

  /** An image for another architecture is a last resort, which this engine may be able to emulate. */
  #choose({ own, reports }: Survey): ImageId | undefined {
    if (own.image !== '' && mutant(this.#context.init, 'own-image-preferred')) return own.image;
    return newest(reports, own.nodeArchitecture)?.image ?? (own.image || undefined);
  }

  /**
   * Asks all reachable nodes about a name. Fails if this node's lookup fails.
   * @param image An image that the nodes should also look for, or ''.
   */
  *survey(name: string, image: ImageId): Flow<Survey | ImageFailure> {
    const { self, ports, mesh } = this.#context;
    yield* wait((done) => mesh.connectAll(done));
    const peers = ports.transport.peers();
    const answers = yield* all([self, ...peers].map((node) => this.#ask(node, name, image)));
    const [own] = answers;
    // An image that cannot be read may be the newest, so no other is chosen in its place.
    const broken = (image === '' ? answers : [own]).find((each) => each?.errorType === 'missing');
    if (broken !== undefined) {
      const reason = `image ${name} cannot be read on ${this.#context.nameOf(broken.node)}: ${broken.error}. Remove it there, or build or pull it again`;
      return { type: 'missing', reason };
    }
    if (own?.error === '') return { own, reports: answers.filter((each) => each !== undefined) };
    const reason = `image ${name} could not be looked up: ${own?.error ?? 'the node was suspended'}`;
    return { type: failureType(own), reason };
  }

  *#ask(node: NodeId, name: string, image: ImageId): Flow<NodeReport | undefined> {
    const architecture = imageArchitecture(this.#context.capabilities.arch);
    const reply = yield* this.#requests.send(node, {
      type: 'findImage',
      name,
      image,
      architecture,
    });
    if (reply?.type !== 'imageReport') return undefined;
    return { ...reply, node, changedAt: this.#context.now() - reply.ageMs };
  }

  /**
   * Has one node pull an image, and returns that node. If it fails, the next one tries, because
   * nodes may differ in their credentials and their access to the registry.
   */
  *pull(name: string, { own, reports }: Survey): Flow<NodeId | ImageFailure> {
    const context = this.#context;
    const architecture = imageArchitecture(context.capabilities.arch);
    const able = reports.filter(
      (each) => each.error === '' && each.image === '' && each.nodeArchitecture === architecture,
    );
    const first = mutant(context.init, 'every-node-pulls') ? [] : ranked(able, name);
    const errors = new Map<string, string>();
    for (const { node } of new Set([...first.slice(0, IMAGE_PULLERS_MAX), own])) {
      const reply = yield* this.#requests.send(node, { type: 'pullImage', name });
      if (reply?.error === '') return node;
      if (reply !== undefined)
        errors.set(reply.error, `on ${context.nameOf(node)}: ${reply.error}`);
    }
    // The pull may have failed only because this node's engine went down meanwhile.
    const again = yield* this.#ask(context.self, name, '');
    const foreign = reports.find((each) => each.image !== '' && each.architecture !== architecture);
    const where =
      foreign === undefined
        ? 'is on no reachable node'
        : `is on no reachable node for ${architecture} (${context.nameOf(foreign.node)} has it for ${foreign.architecture})`;
    return {
      type: again?.error === '' ? 'missing' : failureType(again),
      reason: `image ${name} ${where}, and pulling it failed ${[...errors.values()].join('; ')}`,
    };
  }
}

function nodesClause(start: string, nodes: readonly string[]): string[] {
  return nodes.length === 0 ? [] : [`${start} ${commaList(nodes, 1)}`];
}

/** Returns the kind of failure of this node's own lookup. */
function failureType(own: NodeReport | undefined): ImageFailure['type'] {
  const type = own?.errorType;
  return type === 'missing' || type === 'exhausted' ? type : 'unavailable';
}
