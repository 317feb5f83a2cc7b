/** The program behind the scripts `run` and `shell` that `skein debug` writes. It needs no node. */
import { errorMessage } from '../../../errors.ts';
import { readReproduction } from '../../../executor/reproduction/directory.ts';
import { LocalModule } from '../../../executor/reproduction/local-module.ts';
import { stderr } from '../../../terminal/standard-streams.ts';
import { EXEC_FAILED } from '../../exit-codes.ts';

const [action, directory = ''] = process.argv.slice(2);

function say(text: string): void {
  stderr.write(`skein: ${text}\n`);
}

try {
  const module = new LocalModule(readReproduction(directory), process.env);
  const code = await (action === 'shell' ? module.openShell() : module.run(say));
  if (action === 'run') say(`exit code ${code}`);
  process.exitCode = code;
} catch (error) {
  say(errorMessage(error));
  process.exitCode = EXEC_FAILED;
}
