/**
 * The interactive simulator, which runs the real node code on simulated nodes and lets the user
 * inject faults.
 */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { Action } from '../../../sim/browser/story.ts';
import type { SessionView } from '../../../sim/browser/view.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { Page } from '../ui/layout.tsx';
import type { Simulator } from './engine.ts';
import { ClusterDiagram } from './cluster-diagram.tsx';
import { Menu } from './menu.tsx';
import { NewClusterMenu, type LoadPipeline } from './new-cluster-menu.tsx';
import { NodeActions } from './node-actions.tsx';
import { EventList } from './event-list.tsx';
import { addressFor, openAddress } from './open-scenario.ts';
import { PartitionForm } from './partition-form.tsx';
import { Player } from './player.ts';
import { Share } from './share.tsx';
import { addressOf, scenarios } from './scenarios.ts';
import { suggestionsFor, statusSummaryOf } from './status-summary.ts';
import { TimeBar } from './time-bar.tsx';
import { SimulatedRuns } from './simulated-runs.tsx';

/** Limits drawing to about 30 frames per second, which is smooth enough and saves CPU. */
const FRAME_MS_MIN = 25;

const looks = {
  good: ['ok', 'succeeded'],
  warn: ['warn', 'warning'],
  bad: ['bad', 'offline'],
} as const;

export function SimulatorView({
  start,
  isLeftToDoor = false,
  door,
  loadPipeline,
}: {
  start: () => Simulator;
  /**
   * If true, the scenario in the URL is not opened at startup. The controls rendered by the `door`
   * prop open a scenario instead.
   */
  isLeftToDoor?: boolean;
  /** Renders extra controls, such as the menu that copies the real cluster. */
  door?: (player: Player) => ComponentChildren;
  loadPipeline?: LoadPipeline;
}) {
  const player = useMemo(() => new Player(start()), []);
  useEffect(() => {
    const open = (): void =>
      void openAddress(player, location.hash).then(() => (player.isPlaying.value = true));
    if (!isLeftToDoor) open();
    addEventListener('hashchange', open);
    let drawnMs = 0;
    let frame = requestAnimationFrame(function draw(nowMs) {
      if (nowMs - drawnMs > FRAME_MS_MIN) {
        drawnMs = nowMs;
        player.tick(nowMs);
      }
      frame = requestAnimationFrame(draw);
    });
    return () => {
      removeEventListener('hashchange', open);
      cancelAnimationFrame(frame);
      player.end();
    };
  }, [player]);
  const view = player.view.value;
  const address = addressFor(view?.address ?? '', player.opening.value);
  useEffect(() => {
    history.replaceState(null, '', `${location.pathname}#${address}`);
  }, [address]);
  return (
    <Page class="simulator">
      <header class="page-head">
        <h1>Simulator</h1>
        <p class="muted">
          Runs the real Skein code on simulated nodes in this tab. Nothing you do here affects a
          real cluster.
        </p>
      </header>
      <ScenarioBar player={player} address={address} loadPipeline={loadPipeline}>
        {door?.(player)}
      </ScenarioBar>
      {player.errorMessage.value === '' ? null : (
        <p role="alert" class="reason">
          {player.errorMessage.value}
        </p>
      )}
      {player.opening.value.remarks?.map((remark) => (
        <p key={remark} class="soft">
          {remark}
        </p>
      ))}
      {view === undefined ? (
        <p aria-busy="true">Starting the simulated cluster…</p>
      ) : (
        <Play player={player} view={view} />
      )}
    </Page>
  );
}

function ScenarioBar({
  player,
  address,
  loadPipeline,
  children,
}: {
  player: Player;
  address: string;
  loadPipeline: LoadPipeline | undefined;
  children: ComponentChildren;
}) {
  const stories = useRef<HTMLDetailsElement>(null);
  const begin = async (deeds: string): Promise<void> => {
    stories.current!.open = false;
    await player.open({ story: addressOf(deeds) });
    player.isPlaying.value = true;
  };
  return (
    <div class="doors">
      <NewClusterMenu player={player} loadPipeline={loadPipeline} />
      <Menu label="Scenarios" box={stories}>
        <ul>
          {scenarios.map(({ name, text, deeds }) => (
            <li key={name}>
              <button type="button" class="link" onClick={() => void begin(deeds)}>
                {name}
              </button>
              <p class="soft">{text}</p>
            </li>
          ))}
        </ul>
      </Menu>
      {children}
      <Share address={address} />
    </div>
  );
}

function Play({ player, view }: { player: Player; view: SessionView }) {
  const chosen = useSignal(-1);
  const stage = useRef<HTMLElement>(null);
  const close = (): void => {
    if (chosen.value === -1) return;
    // Return the keyboard focus to the node whose menu is closing.
    stage.current!.querySelector<HTMLElement>('.machine[aria-expanded=true]')?.focus();
    chosen.value = -1;
  };
  const act = (action: Action): void => {
    close();
    player.isPlaying.value = true;
    void player.act(action);
  };
  const { tone, text, why } = statusSummaryOf(view);
  return (
    <div class="play">
      <section class="card stage" aria-label="Nodes" ref={stage}>
        <div
          class="board"
          onKeyDown={({ key }) => {
            if (key === 'Escape') close();
          }}
        >
          <ClusterDiagram
            view={view}
            chosen={chosen.value}
            choose={(machine) => (machine === -1 ? close() : (chosen.value = machine))}
            part={(groups) => act({ type: 'cut', groups })}
          />
          {chosen.value === -1 ? null : (
            <NodeActions view={view} machine={chosen.value} act={act} />
          )}
        </div>
        <TimeBar player={player} />
      </section>
      <section class="stack" aria-label="Cluster status">
        <div class={`banner ${looks[tone][0]}`}>
          <StatusIcon state={looks[tone][1]} label="" />
          <div>
            <p role="status">
              <b class="toned">{text}</b>
            </p>
            <p>{why}</p>
          </div>
        </div>
        <div class="row wrap">
          {suggestionsFor(view).map((idea) => (
            <button key={idea.text} type="button" class="button" onClick={() => act(idea.action)}>
              {idea.text}
            </button>
          ))}
          <PartitionForm view={view} act={act} />
        </div>
        <SimulatedRuns view={view} own={Object.keys(player.opening.value.works ?? {})} act={act} />
        <EventList player={player} />
      </section>
    </div>
  );
}
