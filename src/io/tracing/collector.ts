/** Sends spans to an OTLP collector. The exporter reads the variables for headers, TLS and timeouts. */
import { readFileSync } from 'node:fs';
import type { SecureContextOptions } from 'node:tls';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { agentFor } from '../../proxy/agent.ts';
import { ProxyError, withProxyBlamed } from '../../proxy/proxy-error.ts';
import { mayBeFromProxy, routeTo, type Route } from '../../proxy/route.ts';
import { VERSION } from '../../version.ts';
import type { TraceSettings } from './settings.ts';
import type { Span } from './spans.ts';

type ExportedSpan = Parameters<OTLPTraceExporter['export']>[0][number];

/** The values of the enumerations in `@opentelemetry/api`, which is not a direct dependency. */
const kinds = { internal: 0, server: 1 } as const;
const statuses = { unset: 0, error: 2 } as const;
const SAMPLED = 1;

export interface SendFailure {
  /** An error code or HTTP status. It never contains the URL or text from the collector. */
  readonly reason: string;
  /** Whether the collector refused the spans, in which case OTLP forbids sending them again. */
  readonly isFinal: boolean;
}

export class Collector {
  readonly #url: URL;
  readonly #closed = new AbortController();
  readonly #exporter: OTLPTraceExporter;
  readonly #resource: ExportedSpan['resource'];

  constructor({ url, resource }: TraceSettings) {
    this.#url = new URL(url);
    this.#exporter = new OTLPTraceExporter({ url });
    // The resource omits the node, so that a span is the same whichever leader sends it.
    this.#resource = {
      attributes: resource,
      getRawAttributes: () => Object.entries(resource),
      merge: () => this.#resource,
    };
  }

  /** Resolves with undefined once the collector has accepted the spans. */
  async send(spans: readonly Span[]): Promise<SendFailure | undefined> {
    const route = await routeTo(this.#url);
    return this.#export(spans, route).then(
      (error) => error && failureOf(withProxyBlamed(route, error), route),
      (error: Error) => failureOf(error, route),
    );
  }

  /** @throws ProxyError if the proxy's setting is unusable */
  async #export(spans: readonly Span[], route: Route): Promise<Error | undefined> {
    const agent = agentFor(route, { ...tlsFiles(), signal: this.#closed.signal });
    // An exporter keeps its first agent, but the route is chosen for each batch.
    const exporter = agent
      ? new OTLPTraceExporter({ url: this.#url.href, httpAgentOptions: () => agent })
      : this.#exporter;
    return new Promise((resolve) =>
      exporter.export(
        spans.map((span) => this.#convert(span)),
        ({ error }) => resolve(error),
      ),
    );
  }

  close(): Promise<void> {
    this.#closed.abort();
    return this.#exporter.shutdown();
  }

  #convert({
    traceId,
    spanId,
    parentId,
    name,
    startedAt,
    endedAt,
    attributes,
  }: Span): ExportedSpan {
    const durationMs = Math.max(0, endedAt - startedAt);
    const known = Object.entries(attributes).filter(([, value]) => value !== undefined);
    return {
      name,
      // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- see `kinds`
      kind: parentId === undefined ? kinds.server : kinds.internal,
      spanContext: () => ({ traceId, spanId, traceFlags: SAMPLED }),
      ...(parentId !== undefined && {
        parentSpanContext: { traceId, spanId: parentId, traceFlags: SAMPLED },
      }),
      startTime: secondsAndNanos(startedAt),
      endTime: secondsAndNanos(startedAt + durationMs),
      duration: secondsAndNanos(durationMs),
      // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- see `statuses`
      status: { code: attributes['error.type'] === undefined ? statuses.unset : statuses.error },
      attributes: Object.fromEntries(known),
      links: [],
      events: [],
      ended: true,
      resource: this.#resource,
      instrumentationScope: { name: 'skein', version: VERSION },
      droppedAttributesCount: 0,
      droppedEventsCount: 0,
      droppedLinksCount: 0,
    };
  }
}

function secondsAndNanos(ms: number): [number, number] {
  return [Math.floor(ms / 1000), Math.floor(ms % 1000) * 1e6];
}

/** Reads the files for TLS, which the exporter does only for its own agent. */
function tlsFiles(): SecureContextOptions {
  const read = (name: string): Buffer | undefined => {
    const file =
      process.env[`OTEL_EXPORTER_OTLP_TRACES_${name}`] || process.env[`OTEL_EXPORTER_OTLP_${name}`];
    try {
      return file ? readFileSync(file) : undefined;
    } catch {
      // The exporter ignores an unreadable file too. The handshake then reports the failure.
      return undefined;
    }
  };
  return { ca: read('CERTIFICATE'), cert: read('CLIENT_CERTIFICATE'), key: read('CLIENT_KEY') };
}

function failureOf(error: Error & { readonly code?: unknown }, route: Route): SendFailure {
  const { code } = error;
  const { via } = route;
  if (error instanceof ProxyError) return { reason: error.message, isFinal: false };
  if (typeof code === 'number')
    return { reason: `HTTP ${code}${via}`, isFinal: !mayBeFromProxy(route, code) };
  return {
    reason: (typeof code === 'string' ? code : 'busy or not responding') + via,
    isFinal: false,
  };
}
