/** Shows a module's command, environment variables and time limits. */
import { useSignal } from '@preact/signals';
import { useQuery } from '../api/use-query.ts';
import { duration } from '../ui/format.ts';

export function ModuleSpecDetails({ run, module }: { run: string; module: string }) {
  const isOpen = useSignal(false);
  return (
    <details class="told" onToggle={({ currentTarget }) => (isOpen.value = currentTarget.open)}>
      <summary>Command and environment</summary>
      {isOpen.value ? <Inside run={run} module={module} /> : null}
    </details>
  );
}

function Inside({ run, module }: { run: string; module: string }) {
  const known = useQuery('told', [run, module]);
  if (known === undefined) return <p aria-busy="true" />;
  const { kind, command, variables, inputs, attempts, timeoutMs, graceMs } = known;
  return (
    <>
      {kind === 'run' || kind === 'steps' ? null : <p class="soft">Calls a function:</p>}
      <pre tabIndex={0} aria-label="Command">
        {command}
      </pre>
      <dl>
        {variables.map(({ name, written, value }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd title={written === value ? '' : written}>{value ?? <code>{written}</code>}</dd>
          </div>
        ))}
        {inputs.map(({ variable, from }) => (
          <div key={variable}>
            <dt>{variable}</dt>
            <dd>files from {from}</dd>
          </div>
        ))}
      </dl>
      <p class="soft">
        Max attempts: {attempts} · Timeout:{' '}
        {timeoutMs === 0 ? 'none' : `${duration(timeoutMs)} per attempt`} · Grace period:{' '}
        {duration(graceMs)}
      </p>
    </>
  );
}
