/** What a module was told to do. */
import { useSignal } from '@preact/signals';
import { useAnswer } from '../api/use-query.ts';
import { amount, duration } from '../ui/format.ts';

export function Told({ run, module }: { run: string; module: string }) {
  const isOpen = useSignal(false);
  return (
    <details class="told" onToggle={({ currentTarget }) => (isOpen.value = currentTarget.open)}>
      <summary>Command and variables</summary>
      {isOpen.value ? <Inside run={run} module={module} /> : null}
    </details>
  );
}

function Inside({ run, module }: { run: string; module: string }) {
  const known = useAnswer('told', [run, module]);
  if (known === undefined) return <p aria-busy="true" />;
  const { kind, command, variables, inputs, attempts, timeoutMs, graceMs } = known;
  return (
    <>
      {kind === 'run' ? null : <p class="soft">Calls a function:</p>}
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
            <dd>files of {from}</dd>
          </div>
        ))}
      </dl>
      <p class="soft">
        {amount(attempts, 'attempt')},{' '}
        {timeoutMs === 0 ? 'no limit of time' : `each ${duration(timeoutMs)} at most`},{' '}
        {duration(graceMs)} to tidy up when it is stopped
      </p>
    </>
  );
}
