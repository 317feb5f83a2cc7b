/** Reads the standard OpenTelemetry environment variables. The exporter reads the rest itself. */
import type { Observer } from '../../ports/observer.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface TraceSettings {
  /** The URL that receives the spans. */
  readonly url: string;
  /** The resource attributes, including `service.name`. */
  readonly resource: Readonly<Record<string, string>>;
  /** The share of runs that are traced, from 0 to 1. */
  readonly ratio: number;
}

/**
 * Returns undefined if tracing is off. Unusable settings cause a warning and do not stop the node,
 * because they may be meant for its modules. Warnings omit the values, which may hold credentials.
 */
export function traceSettings(env: Environment, observer: Observer): TraceSettings | undefined {
  const read = (name: string): string => env[name]?.trim() ?? '';
  const nameOf = (setting: string): string =>
    read(`OTEL_EXPORTER_OTLP_TRACES_${setting}`) === ''
      ? `OTEL_EXPORTER_OTLP_${setting}`
      : `OTEL_EXPORTER_OTLP_TRACES_${setting}`;
  const refuse = (why: string): undefined => {
    observer.notify({ level: 'warn', event: 'traces-off', message: `traces are off: ${why}` });
    return undefined;
  };

  const [endpoint, protocol] = [nameOf('ENDPOINT'), nameOf('PROTOCOL')];
  if (read(endpoint) === '' || read('OTEL_SDK_DISABLED').toLowerCase() === 'true') return undefined;
  const exporters = (read('OTEL_TRACES_EXPORTER') || 'otlp').toLowerCase().split(',');
  if (!exporters.some((name) => name.trim() === 'otlp')) return undefined;
  if (read(protocol).toLowerCase() === 'grpc')
    return refuse(
      `${protocol} is grpc, but Skein sends OTLP over HTTP; set it to http/protobuf and use the collector's HTTP port, usually 4318`,
    );
  const url = URL.canParse(read(endpoint)) ? new URL(read(endpoint)) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    return refuse(`${endpoint} must be an HTTP or HTTPS URL, such as http://collector:4318`);
  if (endpoint === 'OTEL_EXPORTER_OTLP_ENDPOINT')
    url.pathname = `${url.pathname.replace(/\/$/, '')}/v1/traces`;

  const resource = parseAttributes(read('OTEL_RESOURCE_ATTRIBUTES'));
  if (resource === undefined)
    observer.notify({
      level: 'warn',
      event: 'trace-attributes-invalid',
      message: 'ignoring OTEL_RESOURCE_ATTRIBUTES: it must be a list such as team=ci,region=eu',
    });
  const service = read('OTEL_SERVICE_NAME') || resource?.['service.name'] || 'skein';
  const ratio = samplingRatio(
    read('OTEL_TRACES_SAMPLER'),
    read('OTEL_TRACES_SAMPLER_ARG'),
    observer,
  );
  return { url: url.href, resource: { ...resource, 'service.name': service }, ratio };
}

/** The specification requires that an invalid value is logged and treated as unset. */
function samplingRatio(sampler: string, argument: string, observer: Observer): number {
  const ignore = (what: string): number => {
    observer.notify({
      level: 'warn',
      event: 'trace-sampler-invalid',
      message: `tracing every run and ignoring ${what}`,
    });
    return 1;
  };
  // A run has no parent span, so a parent-based sampler always asks its root sampler.
  switch ((sampler || 'always_on').toLowerCase().replace(/^parentbased_/, '')) {
    case 'always_on':
      return 1;
    case 'always_off':
      return 0;
    case 'traceidratio': {
      const ratio = Number(argument || 1);
      return ratio >= 0 && ratio <= 1
        ? ratio
        : ignore('OTEL_TRACES_SAMPLER_ARG: it must be a number from 0 to 1');
    }
    default:
      return ignore(
        'OTEL_TRACES_SAMPLER: it must be always_on, always_off or traceidratio, with or without parentbased_ before it',
      );
  }
}

/** Parses percent-encoded `key=value` pairs. Returns undefined if any of them is invalid. */
function parseAttributes(text: string): Record<string, string> | undefined {
  const pairs = text.split(',').filter((pair) => pair.trim() !== '');
  if (pairs.some((pair) => pair.trim().indexOf('=') < 1)) return undefined;
  try {
    return Object.fromEntries(
      pairs.map((pair) => {
        const at = pair.indexOf('=');
        return [pair.slice(0, at).trim(), decodeURIComponent(pair.slice(at + 1).trim())];
      }),
    );
  } catch {
    return undefined;
  }
}
