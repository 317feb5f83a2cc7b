/** Applies `--skip-unplaceable` to the builds of a followed repository. */
import { isSkeinError } from '../../../../errors.ts';
import { probeNodes, type NodeSource } from '../../../../pipeline/placement/probe-nodes.ts';
import { skipUnmet } from '../../../../pipeline/placement/unmet-requirements.ts';
import type { BuildRequest, PreparedBuild } from '../../../../ports/repositories.ts';
import type { TriggerApi } from '../../../../runtime/api.ts';
import { GitRepositories, type GitRepositoriesInit } from '../git/git-repositories.ts';

interface PlaceableBuildsInit extends GitRepositoriesInit {
  readonly triggers: Pick<TriggerApi, 'get'>;
  readonly cluster: NodeSource;
}

export class PlaceableBuilds extends GitRepositories {
  readonly #init: PlaceableBuildsInit;

  constructor(init: PlaceableBuildsInit) {
    super(init);
    this.#init = init;
  }

  override async prepare(request: BuildRequest, abandoned?: AbortSignal): Promise<PreparedBuild> {
    const prepared = await super.prepare(request, abandoned);
    const { outcome } = prepared;
    if (outcome.type !== 'run' || request.settings.skipsUnplaceable !== true) return prepared;
    const { on } = await this.#init.triggers.get(request.trigger.id);
    const nodes = await probeNodes(this.#init.cluster, outcome.spec);
    try {
      const spec = skipUnmet(outcome.spec, on.unplaceable, nodes);
      return { ...prepared, outcome: { ...outcome, spec } };
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      return { ...prepared, outcome: { type: 'invalid', problem: error.message } };
    }
  }
}

/** Returns the request for a trial, which must see the modules that a build would skip. */
export function withAllModules(request: BuildRequest): BuildRequest {
  return { ...request, settings: { ...request.settings, skipsUnplaceable: false } };
}
