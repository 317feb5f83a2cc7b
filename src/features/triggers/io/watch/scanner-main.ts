/**
 * The scanner process. It makes all file system calls for a node's watched directories, so that a
 * hanging mount cannot block the node's thread pool. Its optional argument is the module user, as
 * JSON.
 */
import type { ModuleUser } from '../../../../executor/shared/confinement.ts';
import { becomeUser } from '../../../../executor/isolation/become-user.ts';
import type { FromScanner, ScannerResults, ToScanner } from './messages.ts';
import { Scanner } from './scanner.ts';
import { ignoreWarningSignals } from '../../../../process/warning-signals.ts';

ignoreWarningSignals();
const user = process.argv[2];
if (user !== undefined) becomeUser(JSON.parse(user) as ModuleUser);

const scanners = new Map<number, Scanner>();

async function perform({
  directory,
  request,
}: ToScanner): Promise<ScannerResults[keyof ScannerResults]> {
  switch (request.type) {
    case 'open':
      scanners.set(directory, new Scanner(request.settings, request.node, () => performance.now()));
      return undefined;
    case 'scan':
      return scanners.get(directory)!.scan();
    case 'read':
      return scanners.get(directory)!.read(request.file, request.offset);
    case 'absent':
      return scanners.get(directory)!.absent(request.digests);
    case 'close':
      scanners.delete(directory);
      return undefined;
  }
}

function reply(message: FromScanner): void {
  process.send!(message);
}

process.on('message', (message: ToScanner) => {
  const { id } = message;
  perform(message).then(
    (result) => reply({ id, result }),
    (error: Error) => reply({ id, error: error.message }),
  );
});
// A normal exit would wait for a thread that is blocked on a hanging mount.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
