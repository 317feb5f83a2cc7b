/** Entry point of the web worker that runs the simulated nodes. */
import { decodeStory } from './story-link.ts';
import { copySettings } from './copied-settings.ts';
import type { Conversion, Reply, Request } from './messages.ts';
import { Session } from './session.ts';
import type { SimPipelines } from './pipelines.ts';
import { userPipeline } from './user-pipeline.ts';

/** The subset of a worker's global scope that this file uses. */
interface Scope {
  addEventListener(
    type: 'message',
    listener: (event: { readonly data: Request | Conversion }) => void,
  ): void;
  postMessage(reply: Reply, moved: readonly never[]): void;
}

const scope = globalThis as unknown as Scope;
let session: Session | undefined;
let works: SimPipelines = {};

scope.addEventListener('message', ({ data }) => scope.postMessage(answer(data), []));

function answer(request: Request | Conversion): Reply {
  try {
    if (request.type === 'pipeline') return { converted: userPipeline(request.spec) };
    if (request.type === 'settings')
      return { converted: copySettings(request.spec, request.ageMs) };
    return { view: perform(request).view() };
  } catch (error) {
    return { error: (error as Error).message };
  }
}

function perform(request: Request): Session {
  if (request.type === 'open') {
    const { story, atMs = 0 } = request;
    works = request.works ?? {};
    session = new Session(typeof story === 'string' ? decodeStory(story) : story, works);
    session.advance(atMs);
    return session;
  }
  if (session === undefined) throw new Error('no session is open');
  switch (request.type) {
    case 'advance':
      advance(session, request.virtualMs, request.withinMs);
      return session;
    case 'act':
      session.act(request.action);
      return session;
    case 'wind':
      if (request.toMs < session.nowMs) session = new Session(session.story, works);
      session.advance(request.toMs - session.nowMs);
      return session;
  }
}

function advance(session: Session, virtualMs: number, withinMs = Infinity): void {
  const untilMs = session.nowMs + Math.round(virtualMs);
  const latest = performance.now() + withinMs;
  // Time stops after a violation, so leave the loop when it no longer advances.
  for (let before = -1; before < session.nowMs && session.nowMs < untilMs;) {
    before = session.nowMs;
    session.advance(withinMs === Infinity ? untilMs - before : 1);
    if (performance.now() >= latest) return;
  }
}
