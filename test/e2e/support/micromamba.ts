/** Lets test nodes use this machine's micromamba. */
import { spawnSync } from 'node:child_process';

const program =
  spawnSync('sh', ['-c', 'command -v micromamba'], { encoding: 'utf8' }).stdout?.trim() ?? '';

/** The reason to skip a test that needs micromamba. */
export const withoutMicromamba = program === '' ? 'needs micromamba' : undefined;

/** The variables with which a node finds the program and reaches conda-forge. */
export const micromambaEnvironment = {
  ...(Object.fromEntries(
    Object.entries(process.env).filter(([name]) =>
      /^(?:CONDA|MAMBA|SSL_)|_CA_BUNDLE$|_proxy$/i.test(name),
    ),
  ) as Record<string, string>),
  MAMBA_EXE: program,
};
