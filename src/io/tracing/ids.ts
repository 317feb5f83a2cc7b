/**
 * Derives trace and span IDs from the log, so that every node computes the same ones. The
 * hexadecimal part of a run ID cannot serve as the trace ID, because all runs of a cell share it.
 */
import { createHash } from 'node:crypto';
import type { Fence } from '../../core/lib/ids.ts';

const TRACE_ID_LENGTH = 32;
const SPAN_ID_LENGTH = 16;

function digest(text: string, length: number): string {
  return createHash('sha256').update(text).digest('hex').slice(0, length);
}

export function traceIdOf(runId: string): string {
  return digest(runId, TRACE_ID_LENGTH);
}

export function runSpanId(runId: string): string {
  return digest(`${runId} run`, SPAN_ID_LENGTH);
}

/** Identifies the span of a module without an execution, such as a cached one. */
export function moduleSpanId(runId: string, module: string): string {
  return digest(`${runId} module ${module}`, SPAN_ID_LENGTH);
}

export function executionSpanId(runId: string, fence: Fence): string {
  return digest(`${runId} execution ${fence}`, SPAN_ID_LENGTH);
}

/** Returns the W3C trace context that makes a module's own spans children of its execution. */
export function traceparentOf(runId: string, fence: Fence): string {
  return `00-${traceIdOf(runId)}-${executionSpanId(runId, fence)}-01`;
}
