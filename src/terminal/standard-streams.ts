/** The standard output and standard error of this process. */
import { TerminalOutput } from './output.ts';

export const stdout = new TerminalOutput(process.stdout);
export const stderr = new TerminalOutput(process.stderr);
