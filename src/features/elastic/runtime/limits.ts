/** How long a failed command or Wake-on-LAN attempt is shown as a node condition. */
export const FAILURE_SHOWN_MS = 60 * 60_000;
