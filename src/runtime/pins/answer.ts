/** Answers workers' requests for the images of a claim, and proposes the pins that are missing. */
import { pinOf } from '../../core/cell/images/pins.ts';
import { hasReusableResult } from '../../core/cell/lookups/lookups.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { withoutLock } from '../../core/cell/images/package-pins.ts';

type Request = Extract<WorkMessage, { type: 'pin' }>;
type Answer = Pick<Extract<WorkMessage, { type: 'pinReply' }>, 'verdict' | 'images'>;

/**
 * Handles a `pin` message. The answer has only committed pins, so it holds under every later leader.
 * The worker repeats a request that gets no answer.
 */
export function answerPinRequest(
  context: NodeContext,
  replica: Replica,
  from: NodeId,
  request: Request,
): void {
  const reply = (answer: Answer): void =>
    void context.sendWork(from, { type: 'pinReply', id: request.id, ...answer });
  const attempt = (mayPropose: boolean): void => {
    const session = replica.state.sessions.get(request.session);
    if (session?.nodeId !== from) return;
    const module = session.claims.get(request.fence);
    if (module === undefined) return reply({ verdict: 'ended', images: [] });
    const { run } = module;
    const offered = request.images.filter(
      (image) => image.id !== '' && pinOf(run, image) === undefined,
    );
    if (offered.length > 0 && mayPropose)
      return replica.propose(
        { type: 'pin', now: replica.stamp(), run: run.number, images: offered },
        (answer) => {
          if (answer?.reply.type === 'ok') attempt(false);
          else if (answer?.reply.type === 'error' && answer.reply.code === 'LIMIT_EXCEEDED')
            reply({ verdict: 'full', images: [] });
        },
      );
    if (offered.length > 0) return;
    const images = mutant(context.init, 'pin-ignored')
      ? request.images
      : request.images.map((image) => {
          const { id = '', lock } = pinOf(run, image) ?? {};
          return { ...withoutLock(image), id, ...(lock !== undefined && { lock }) };
        });
    const isReusable =
      images.every(({ id }) => id !== '') &&
      hasReusableResult(replica.state, module, session, images);
    if (isReusable) reply({ verdict: 'reusable', images: images.map(withoutLock) });
    else reply({ verdict: 'run', images });
  };
  attempt(true);
}
