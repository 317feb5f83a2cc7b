/** Starts the parts of a real node that follow repositories. */
import { join } from 'node:path';
import { SubmissionThreads } from '../../http/submissions/threads.ts';
import type { SubmissionStore } from '../../io/submissions/compile-text.ts';
import type { Repositories } from '../../ports/repositories.ts';
import { follower, type Follow, type FollowInit } from './io/follow.ts';
import { PlaceableBuilds } from './io/setup/placeable-builds.ts';
import { COMMIT_COMPILE_MS_MAX } from './io/git/limits.ts';

export interface RepositoriesInit extends Omit<FollowInit, 'repositories'> {
  readonly dataDir: string;
  readonly place: SubmissionStore;
}

export interface FollowedRepositories {
  readonly port: Repositories;
  readonly follow: Follow;
  close(): void;
}

export function startRepositories(init: RepositoriesInit): FollowedRepositories {
  // Commits have their own threads, so that they cannot hold up users' submissions.
  const threads = new SubmissionThreads({ place: init.place, readMsMax: COMMIT_COMPILE_MS_MAX });
  const repositories = new PlaceableBuilds({
    triggers: init.triggers,
    cluster: init.cluster,
    directory: join(init.dataDir, 'repositories'),
    compile: (task) => threads.compileCommit(task),
    secretOf: init.secretOf,
  });
  repositories.start();
  return {
    port: repositories.port,
    follow: follower({ ...init, repositories }),
    close() {
      repositories.close();
      threads.close();
    },
  };
}
