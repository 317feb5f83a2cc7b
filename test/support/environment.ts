/** The environment that tests give to the processes they start. */

/** These variables tell Node.js, and with it npm, which certificates to trust and which proxy to use. */
const NETWORK_SETTINGS =
  /^NODE_(?:EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED|USE_(?:SYSTEM_CA|ENV_PROXY))$/;

/**
 * Returns the environment for the steps of `npm test`, without the variables of the user's cluster or of the module in
 * which the tests run. `SKEIN_EXECUTION` stays, because that module's node finds its processes by it.
 */
export function stepEnvironment(): NodeJS.ProcessEnv {
  const foreign = /^(?:SKEIN_(?!EXECUTION$|BUILD_COMMIT$)|GIT_CEILING_DIRECTORIES$)/;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !foreign.test(name)));
}

/** Returns this process's environment without the variables that would configure or instrument a node. */
export function plainEnvironment(): Record<string, string> {
  const kept = Object.entries(process.env).filter(
    ([name]) => NETWORK_SETTINGS.test(name) || !/^(?:SKEIN|NODE|XDG)_/.test(name),
  );
  return Object.fromEntries(kept) as Record<string, string>;
}

/**
 * Returns the environment for npm. All of the user's settings are kept, because any of them may be needed to reach the
 * registry: `NODE_OPTIONS` can select certificates, and `.npmrc` can refer to `NODE_AUTH_TOKEN`. Retries are bounded, so
 * that an unreachable registry fails a test instead of stalling it.
 */
export function npmEnvironment(): NodeJS.ProcessEnv {
  return {
    ...process.env,
    npm_config_fetch_retries: '1',
    npm_config_fetch_retry_mintimeout: '1000',
    npm_config_fetch_retry_maxtimeout: '1000',
    npm_config_fetch_timeout: '60000',
    npm_config_update_notifier: 'false',
  };
}
