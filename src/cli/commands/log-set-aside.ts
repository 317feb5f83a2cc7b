/** The implementation of `skein log set-aside`. */
import { isMemberOf, type MemberId, type NodeId } from '../../core/lib/ids.ts';
import type { Config } from '../../core/raft/types.ts';
import { SkeinError } from '../../errors.ts';
import { loadNodeKey } from '../../io/key/node-key.ts';
import { checkLog, hasLog } from '../../io/log-directory/check-log.ts';
import { logDirectory } from '../../io/log-directory/directories.ts';
import { setLogAside } from '../../io/log-directory/set-aside.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line, type CliIo } from '../io.ts';
import { lockOf, placeOf } from './log-recovery.ts';

export async function setAside(io: CliIo, dir: string | undefined): Promise<ExitCode> {
  const { dataDir, folder } = placeOf(io, dir);
  if (folder !== logDirectory(dataDir))
    throw new SkeinError(
      'OPTION_INVALID',
      `${folder} is not a node's current log; name its data directory`,
    );
  const lock = await lockOf(dataDir, io);
  try {
    if (!hasLog(folder)) {
      line(io.stdout, `The log is empty already. Start the node on ${dataDir}`);
      return exitCodes.ok;
    }
    const { nodeId } = await loadNodeKey(dataDir);
    const { salvaged, cellId } = checkLog(folder, nodeId);
    if (!hasOtherVoters(salvaged.config, nodeId))
      throw new SkeinError(
        'OPTION_INVALID',
        `The log in ${folder} lists no other voter, so the cluster may depend on it`,
        {
          hint: 'Nothing was changed. Start this node while another one that may vote is running. Then stop it with Ctrl-C or through its service, so that it hands over its vote.',
        },
      );
    line(io.stdout, `Set aside: ${setLogAside(dataDir, cellId, io.now())}`);
    line(io.stdout, `Done: start the node on ${dataDir}, and it gets a new log from the leader`);
    return exitCodes.ok;
  } finally {
    lock.release();
  }
}

/** While the voters are changing, both the old and the new ones must include another node. */
function hasOtherVoters(config: Config | undefined, node: NodeId): boolean {
  const { voters = [], outgoing = [] } = config ?? {};
  const isOther = (voter: MemberId): boolean => !isMemberOf(voter, node);
  return voters.some(isOther) && (outgoing.length === 0 || outgoing.some(isOther));
}
