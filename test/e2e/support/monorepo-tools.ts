/** Lets tests and their nodes use real pnpm and Turborepo, and reach the npm registry. */
import { delimiter, dirname } from 'node:path';

/** The directory that has the two programs. */
export const monorepoTools = process.env['TEST_MONOREPO_TOOLS'] ?? '';

/** The reason to skip a test that needs them. */
export const withoutMonorepoTools =
  monorepoTools === ''
    ? 'TEST_MONOREPO_TOOLS does not name a directory with pnpm and turbo'
    : undefined;

/** The variables with which a process finds Node.js and those programs, and reaches the registry. */
export const monorepoEnvironment = {
  ...(Object.fromEntries(
    Object.entries(process.env).filter(([name]) =>
      /^(?:NODE_EXTRA_CA_CERTS$|SSL_)|_config_registry$|_proxy$/i.test(name),
    ),
  ) as Record<string, string>),
  PATH: [monorepoTools, dirname(process.execPath), '/usr/bin', '/bin'].join(delimiter),
};
