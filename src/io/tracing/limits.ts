/** Limits of the trace exporter. */

/** How often a node looks for finished runs. */
export const TRACE_POLL_MS = 500;
/**
 * A new leader sends the runs that finished within this time before it took over, because the old
 * leader may not have sent them.
 */
export const TRACE_HANDOVER_MS = 10_000;
/** The most runs that wait for the collector. Beyond it, the oldest are dropped. */
export const TRACE_BACKLOG_RUNS_MAX = 1000;
/** The most modules in the runs that wait for the collector. The newest run is always kept. */
export const TRACE_BACKLOG_MODULES_MAX = 100_000;
/** The most spans in one request. */
export const TRACE_BATCH_SPANS_MAX = 512;
/** The longest pause between two requests while the collector is unavailable. */
export const TRACE_RETRY_MS_MAX = 30_000;
/** How long a stopping node waits for its last spans to be sent. */
export const TRACE_FLUSH_MS = 2000;
