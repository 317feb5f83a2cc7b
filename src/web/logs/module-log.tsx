/** The logs of a module: its steps, of which one is open, and the log of each of its services. */
import { useSignal } from '@preact/signals';
import { Fragment } from 'preact';
import { useEffect, useLayoutEffect } from 'preact/hooks';
import { shortDuration } from '../../core/text/duration.ts';
import type { LogEventJson } from '../../http/views/events.ts';
import { get } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import { query, setQuery } from '../route.ts';
import { clock } from '../ui/format.ts';
import { Icon, StatusIcon, type Status } from '../ui/icon.tsx';
import { outlineOf, sectionToOpen, type LogOutline, type LogSection } from './log-outline.ts';
import { logUrl, type LogSource } from './log-reader.ts';
import { LogSearch } from './log-search.tsx';
import { LogView } from './log-view.tsx';
import { hasLiveTimes } from '../run/run-store.ts';

const OUTLINE_EVERY_MS = 1000;
/** A log without steps is polled less often once it has been polled this many times. */
const EAGER_POLLS = 30;
const PLAIN_EVERY_MS = 10_000;

interface ModuleLogProps {
  readonly run: string;
  readonly module: string;
  readonly title: string;
  readonly isRunning: boolean;
  readonly failedStep: string | undefined;
  /** When the last execution was assigned to its node, and how long it fetched its inputs. */
  readonly inputs: { readonly at: number; readonly ms: number };
}

/** The caller must give each module its own key. */
export function ModuleLog({ run, module, title, isRunning, failedStep, inputs }: ModuleLogProps) {
  const outline = useOutline(run, module, isRunning);
  const services = outline?.services ?? [];
  const service = services.find((name) => name === query('service')) ?? '';
  const source = { run, module, service };
  const content = () => {
    if (outline === undefined) return <div class="log-view" aria-busy="true" />;
    if (service === '' && outline.sections.length > 0)
      return <Steps {...{ source, title, outline, isRunning, failedStep, inputs }} />;
    const shown = service === '' ? title : `service ${service}`;
    return <LogView key={service} source={source} title={shown} chosen={query('line')} />;
  };
  return (
    <div class="module-log">
      <div class="log-tools">
        {services.length === 0 ? null : (
          <div class="segmented small" role="group" aria-label="Log">
            {['', ...services].map((name) => (
              <button
                key={name}
                type="button"
                aria-pressed={name === service}
                onClick={() => setQuery({ service: name, line: '' })}
              >
                {name === '' ? 'Module' : `Service: ${name}`}
              </button>
            ))}
          </div>
        )}
        {outline && <LogSearch source={source} isRunning={isRunning} />}
        <a
          class="button square quiet small"
          href={logUrl(source)}
          download={`${service === '' ? module : `${module}-${service}`}.log`}
          aria-label="Download log"
          title="Download log"
        >
          <Icon name="download" />
        </a>
      </div>
      {content()}
    </div>
  );
}

/** Loads the outline of a log, and polls for further steps while the module runs. */
function useOutline(run: string, module: string, isRunning: boolean): LogOutline | undefined {
  const outline = useSignal<LogOutline | undefined>(undefined);
  useEffect(() => {
    const wanted = new AbortController();
    let events: readonly LogEventJson[] = [];
    let after = '';
    let polls = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = async (): Promise<void> => {
      try {
        const fields = { run, module, after: after || undefined };
        const found = await get('runs/{run}/modules/{module}/log/outline', fields, wanted.signal);
        const all = after === '' ? found.events : [...events, ...found.events];
        events = [...new Map(all.map((event) => [JSON.stringify(event), event])).values()];
        outline.value = outlineOf(events);
        if (outline.value.sections.length > 0) after = found.next || after;
      } catch {
        // The log is shown without steps, and its own request reports the error.
        if (!wanted.signal.aborted) outline.value ??= outlineOf([]);
      }
      if (!isRunning || wanted.signal.aborted) return;
      const isPlain = after === '' && ++polls > EAGER_POLLS;
      timer = setTimeout(() => void poll(), isPlain ? PLAIN_EVERY_MS : OUTLINE_EVERY_MS);
    };
    void poll();
    return () => {
      wanted.abort();
      clearTimeout(timer);
    };
  }, [run, module, isRunning]);
  return outline.value;
}

function Steps({
  source,
  title,
  outline: { sections, note },
  isRunning,
  failedStep,
  inputs,
}: Pick<ModuleLogProps, 'title' | 'isRunning' | 'failedStep' | 'inputs'> & {
  source: LogSource;
  outline: LogOutline;
}) {
  const line = query('line');
  /** The ID of the section that the user has opened, or '' if they have closed all. */
  const picked = useSignal<string | undefined>(undefined);
  const suggested = sectionToOpen(sections, line, failedStep)?.id;
  const open = line === '' ? (picked.value ?? suggested) : suggested;
  // The section of a linked line stays open when the link is cleared.
  useLayoutEffect(() => {
    if (line !== '') picked.value = suggested;
  }, [line, suggested]);
  useLayoutEffect(
    () => document.querySelector('.log-steps .log-view')?.scrollIntoView({ block: 'nearest' }),
    [open],
  );
  const toggle = (id: string): void => {
    picked.value = id === open ? '' : id;
    setQuery({ line: '' });
  };
  const firstOfLatest = sections.find(({ isLatest }) => isLatest);
  return (
    <div class="log-steps">
      {sections.map((section) => {
        const { id, from, to } = section;
        return (
          <Fragment key={id}>
            {section.note === '' ? null : <p class="log-attempt">{section.note}</p>}
            {section === firstOfLatest ? <FetchInputs {...inputs} /> : null}
            <Step
              section={section}
              isRunning={isRunning && to === undefined}
              isOpen={id === open}
              onClick={() => toggle(id)}
            />
            {id === open ? (
              <LogView key={to} source={{ ...source, from, to }} title={title} chosen={line} />
            ) : null}
          </Fragment>
        );
      })}
      {note === '' ? null : <p class="log-attempt">{note}</p>}
    </div>
  );
}

/** Renders nothing unless the node has reported the time, which it does when the module ends. */
function FetchInputs({ at, ms }: ModuleLogProps['inputs']) {
  return ms === 0 || ms === Infinity ? null : (
    <button type="button" class="log-step" disabled>
      <Icon name="right" />
      <StatusIcon state="succeeded" />
      <span class="grow">Fetch inputs</span>
      <span class="num desktop-only">{clock(at, true)}</span>
      <span class="num">{shortDuration(ms)}</span>
    </button>
  );
}

const statusOfResult = {
  success: 'succeeded',
  failure: 'failed',
  cancelled: 'cancelled',
  skipped: 'skipped',
} as const satisfies Record<string, Status>;

function Step({
  section: { name, at, end, from },
  isRunning,
  isOpen,
  onClick,
}: {
  section: LogSection;
  isRunning: boolean;
  isOpen: boolean;
  onClick: () => void;
}) {
  const length = (): string => {
    if (end?.result === 'skipped') return 'Skipped';
    if (end?.durationMs !== undefined) return shortDuration(end.durationMs);
    if (!isRunning || at === undefined || !hasLiveTimes.value) return '';
    return shortDuration(Math.max(1, Math.floor((now.value - Date.parse(at)) / 1000)) * 1000);
  };
  return (
    <button
      type="button"
      class="log-step"
      aria-expanded={from === undefined ? undefined : isOpen}
      disabled={from === undefined}
      onClick={onClick}
    >
      <Icon name="right" />
      {end?.result !== undefined ? (
        <StatusIcon state={statusOfResult[end.result]} />
      ) : isRunning ? (
        <StatusIcon state="running" />
      ) : (
        <Icon name="terminal" class="muted" />
      )}
      <bdi class="grow clip" title={name}>
        {name}
      </bdi>
      <span class="num desktop-only">{clock(at ?? null, true)}</span>
      <span class="num">{length()}</span>
    </button>
  );
}
