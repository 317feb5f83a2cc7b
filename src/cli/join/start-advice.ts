/** Says how to start a node after joining. Only Linux and macOS have `skein service`. */
import { programName } from '../../io/program-name.ts';

export function hasServices(): boolean {
  return process.platform === 'linux' || process.platform === 'darwin';
}

export function startAdvice(): string {
  const skein = programName();
  const service = hasServices() ? `, or at every boot with \`${skein} service install\`` : '';
  return `Start a node with \`${skein}\`${service}.`;
}

/** Returns the rest of a sentence that begins with "Stop it". */
export function restartAdvice(): string {
  const skein = programName();
  const service = hasServices() ? `, or restart its service with \`${skein} service install\`` : '';
  return `with \`${skein} stop\` and start it again${service}.`;
}
