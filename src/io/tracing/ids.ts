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

/**
 * Whether a run is among the share of runs that are traced. It depends only on the last 56 bits of
 * the trace ID, so all nodes agree, and a higher ratio includes every run that a lower one does.
 */
export function isSampled(runId: string, ratio: number): boolean {
  return BigInt(`0x${traceIdOf(runId).slice(-14)}`) >= BigInt(Math.round((1 - ratio) * 2 ** 56));
}

/** Returns the W3C trace context that makes a module's own spans children of its execution. */
export function traceparentOf(runId: string, fence: Fence, ratio: number): string {
  const flags = isSampled(runId, ratio) ? '01' : '00';
  return `00-${traceIdOf(runId)}-${executionSpanId(runId, fence)}-${flags}`;
}
