/** Shows a module's command as it was written, its services, environment variables and limits. */
import { shortDuration } from '../../../core/text/duration.ts';
import type { ModuleDefinitionJson } from '../../../http/views/specs.ts';
import { Values } from './values.tsx';
import { isExecRun } from '../run-store.ts';

/** A stored run of `skein exec` may have these variables, which its command does not get. */
const EXEC_VARIABLES = new Set(['EXEC_ITEM', 'EXEC_FILE']);

export function CommandPane({ spec, terms }: { spec: ModuleDefinitionJson; terms: string }) {
  const { kind, command, written, services = [], inputs, timeoutMs } = spec;
  const variables = spec.variables.filter(({ name }) => !(isExecRun() && EXEC_VARIABLES.has(name)));
  const expressions = variables.filter(({ name }) => /^SKEIN_EXPR_\d+$/.test(name));
  const own = variables.filter(({ name }) => !/^SKEIN_(?:EXPR|SERVICE|READY)_\d+$/.test(name));
  const isFunction = kind === 'bundle' || kind === 'registered' || kind === 'python';
  return (
    <>
      <Script title={isFunction ? 'Function' : 'Command'} text={written ?? command} />
      {services.map(({ name, command: text }) => (
        <Script key={name} title={`Service: ${name}`} text={text || "(the image's entrypoint)"} />
      ))}
      <Values
        title="Expressions"
        rows={expressions.flatMap((each) =>
          each.value === null ? [] : [[each.written, each.value]],
        )}
      />
      <Values
        title="Environment variables"
        rows={own.map((each) => [each.name, each.value ?? each.written])}
      />
      <Values title="Inputs" rows={inputs.map(({ variable, from }) => [variable, from])} />
      <Values
        title="Settings"
        isProse
        rows={[
          ['Working directory', spec.workingDirectory ?? ''],
          ['Condition', terms],
          ['Max attempts', String(spec.attempts)],
          ['Timeout', timeoutMs === 0 ? 'None' : `${shortDuration(timeoutMs)} per attempt`],
          ['Grace period', shortDuration(spec.graceMs)],
        ]}
      />
    </>
  );
}

function Script({ title, text }: { title: string; text: string }) {
  return (
    <section>
      <h3>{title}</h3>
      <pre class="drawer-script">{text}</pre>
    </section>
  );
}
