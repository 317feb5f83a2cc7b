/** The module drawer: a module's logs, artifacts, outputs, command and node. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useQuery } from '../../api/use-query.ts';
import { write } from '../../api/writes.tsx';
import { ModuleLog } from '../../logs/module-log.tsx';
import { go, query } from '../../route.ts';
import { Button } from '../../ui/button.tsx';
import { copyText } from '../../ui/copy.ts';
import { termsText } from '../../ui/format.ts';
import { Empty, Tabs } from '../../ui/layout.tsx';
import { ArtifactBrowser } from '../artifacts/artifact-browser.tsx';
import { stateOf, type RunModel } from '../run-model.ts';
import { changes, openRun } from '../run-store.ts';
import { useModule } from '../use-module.ts';
import { CommandPane } from './command-pane.tsx';
import { CloseButton, closeDrawer, DrawerHead } from './drawer-head.tsx';
import { NodePane } from './node-pane.tsx';
import { Values } from './values.tsx';
import { withJoinedElements } from '../../../core/text/task-elements.ts';

const panes = {
  logs: 'Logs',
  artifacts: 'Artifacts',
  outputs: 'Outputs',
  command: 'Command',
  node: 'Node',
} as const;

export function Drawer({ model, name }: { model: RunModel; name: string }) {
  const drawer = useRef<HTMLElement>(null);
  // The drawer takes the focus when it opens, and returns it when it closes.
  useLayoutEffect(() => {
    const opener = document.activeElement;
    drawer.current!.focus({ preventScroll: true });
    const onKeyDown = ({ key, target, defaultPrevented }: KeyboardEvent): void => {
      const isTaken =
        target instanceof Element && target.closest('dialog, input, select, textarea');
      if (key === 'Escape' && !defaultPrevented && !isTaken) closeDrawer();
    };
    addEventListener('keydown', onKeyDown);
    return () => {
      removeEventListener('keydown', onKeyDown);
      queueMicrotask(() => {
        if (document.activeElement === document.body && opener instanceof HTMLElement)
          opener.focus();
      });
    };
  }, []);
  const position = model.positionOf(name);
  return (
    <aside class="drawer" ref={drawer} aria-label="Module" tabIndex={-1}>
      {position === undefined ? (
        name.includes(' (') ? (
          <TitledModule model={model} name={name} />
        ) : (
          <NotFound name={name} />
        )
      ) : (
        <Module key={name} model={model} position={position} />
      )}
    </aside>
  );
}

/** A link may have the title of an item, such as `test (linux)`, which the node resolves. */
function TitledModule({ model, name }: { model: RunModel; name: string }) {
  const { value, error } = useModule(model.runId, name);
  if (value === undefined && error === '') return null;
  const position = value && model.positionOf(value.name);
  if (position === undefined) return <NotFound name={name} />;
  return <Module key={name} model={model} position={position} />;
}

function NotFound({ name }: { name: string }) {
  return (
    <>
      <header class="drawer-head">
        <div class="push">
          <CloseButton />
        </div>
      </header>
      <Empty icon="search" title="Module not found">
        This run has no module named <bdi>{name}</bdi>.
      </Empty>
    </>
  );
}

function Module({ model, position }: { model: RunModel; position: number }) {
  void changes.value;
  const [run, name] = [model.runId, model.names[position]!];
  const state = stateOf(model.phases[position]!);
  const version = `${state} ${model.attempts[position]}`;
  const loaded = useModule(run, name, version);
  const spec = useQuery(
    'runs/{run}/modules/{module}/spec',
    { run, module: name, display: 'true' },
    { version },
  );
  const module = loaded.value;
  const pane = Object.hasOwn(panes, query('pane')) ? query('pane') : 'logs';
  const files = Object.keys(module?.files ?? {});
  const values = Object.entries(withJoinedElements(module?.values ?? {}));
  const counts: Record<string, number> = { artifacts: files.length, outputs: values.length };
  const yet = state === 'running' || state === 'ready' || state === 'waiting' ? ' yet' : '';
  const content = () => {
    if (pane === 'logs')
      return model.startedAt[position] === 0 && !module?.tail && !module?.tailOmitted ? (
        <Empty icon="terminal" title={`No logs${yet}`}>
          {yet === '' ? 'This module did not run on a node.' : 'This module has not started.'}
        </Empty>
      ) : (
        <ModuleLog
          run={run}
          module={name}
          title={model.titles[position]!}
          isRunning={yet !== ''}
          failedStep={(model.failures.get(position) ?? module)?.error?.step}
          inputs={{ at: model.startedAt[position]!, ms: model.filesMs[position]! }}
        />
      );
    const { error } = pane === 'command' ? spec : loaded;
    if (error !== '')
      return (
        <Empty icon="warning" title="This could not be loaded">
          {error}
        </Empty>
      );
    if (pane === 'outputs' && module?.valuesUnavailable === true)
      return (
        <Empty icon="warning" title="The outputs are unavailable">
          No reachable node has them. Start the nodes that are offline.
        </Empty>
      );
    if (counts[pane] === 0 && module !== undefined)
      return <Empty icon={pane === 'artifacts' ? 'box' : 'code'} title={`No ${pane}${yet}`} />;
    if (pane === 'artifacts' && module !== undefined)
      return (
        <div class="browser">
          <ArtifactBrowser groups={[{ name, title: '', files: module.files }]} />
        </div>
      );
    return (
      <div class="drawer-pane" role="region" aria-label="Module details" tabIndex={0}>
        {pane === 'command' && spec.value && (
          <CommandPane spec={spec.value} terms={termsText(model.termsOf(position))} />
        )}
        {pane === 'node' && module && <NodePane run={run} module={module} />}
        {pane === 'outputs' && (
          <Values
            title="Outputs"
            rows={values.map(([key, value]) => [
              key,
              typeof value === 'string' ? value : JSON.stringify(value, undefined, 2),
            ])}
          />
        )}
      </div>
    );
  };
  return (
    <>
      <DrawerHead {...{ model, position, module }} attempts={spec.value?.attempts} />
      <Tabs
        label="Module details"
        current={pane}
        tabs={Object.entries(panes).map(([id, label]) => {
          const search = new URLSearchParams(location.search);
          search.set('pane', id);
          return { id, label, to: `?${search.toString()}`, count: counts[id] || undefined };
        })}
      />
      <div class="drawer-body">{content()}</div>
      <Footer run={run} name={name} />
    </>
  );
}

function Footer({ run, name }: { run: string; name: string }) {
  const link = useRef<HTMLSpanElement>(null);
  const isOver = (openRun.value?.table.run.finishedAt ?? null) !== null;
  const copy = (): void => {
    link.current!.textContent = location.href;
    const isCopied = copyText(link.current!);
    link.current!.textContent = '';
    if (!isCopied) throw new Error('The browser refused to copy. Copy the address bar instead.');
  };
  const rerun = async (): Promise<void> => {
    const { runId } = await write('runs/{run}:rerun', { run, body: { modules: [name] } });
    go(`/runs/${runId}`, { module: name });
  };
  return (
    <footer class="drawer-foot">
      <span class="hidden-label" ref={link} />
      <Button class="small" done="Link copied" onClick={copy}>
        Copy link
      </Button>
      <Button
        class="small"
        icon="rerun"
        role="runner"
        disabled={!isOver}
        title={
          isOver
            ? 'Rerun this module, its dependents and the modules that did not succeed'
            : 'The run has not finished'
        }
        done="Rerun started"
        onClick={rerun}
      >
        Rerun from here
      </Button>
    </footer>
  );
}
