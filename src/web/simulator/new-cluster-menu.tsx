/** The "New cluster" menu, which starts a simulation of any size, with or without a pipeline file. */
import { useRef } from 'preact/hooks';
import { MACHINES_MAX, SLOTS_MAX } from './cluster-copy.ts';
import { Menu } from './menu.tsx';
import { openOwnScenario, type OwnScenario } from './open-scenario.ts';
import type { Player } from './player.ts';
import { addressOf, DEFAULT_SIZE, type ClusterSize } from './scenarios.ts';

/** @throws Error with a message for the user. */
export type LoadPipeline = (file: File, size: ClusterSize) => Promise<OwnScenario>;

export function NewClusterMenu({
  player,
  loadPipeline,
}: {
  player: Player;
  /** The standalone simulator lacks it, because only a node can compile a pipeline. */
  loadPipeline: LoadPipeline | undefined;
}) {
  const box = useRef<HTMLDetailsElement>(null);
  const begin = async (form: HTMLFormElement): Promise<void> => {
    const fields = new FormData(form);
    const size = { nodes: Number(fields.get('nodes')), slots: Number(fields.get('slots')) };
    const file = fields.get('pipeline');
    box.current!.open = false;
    try {
      if (loadPipeline !== undefined && file instanceof File && file.name !== '')
        await openOwnScenario(player, await loadPipeline(file, size));
      else await player.open({ story: addressOf('', size) });
      player.isPlaying.value = true;
    } catch (error) {
      player.errorMessage.value = (error as Error).message;
    }
  };
  return (
    <Menu label="New cluster" box={box}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void begin(event.currentTarget);
        }}
      >
        <div class="row">
          <CountField label="Nodes" name="nodes" max={MACHINES_MAX} />
          <CountField label="Slots per node" name="slots" max={SLOTS_MAX} />
        </div>
        {loadPipeline && (
          <label class="form-row">
            Pipeline file (optional)
            <input type="file" name="pipeline" accept=".yaml,.yml,.json" />
            <span class="soft">
              A YAML file that needs no other files or parameters. Your node compiles it, and runs
              nothing.
            </span>
          </label>
        )}
        <div class="row">
          <button type="submit" class="button primary">
            Start
          </button>
          <button type="reset" class="button">
            Reset
          </button>
        </div>
      </form>
    </Menu>
  );
}

function CountField({ label, name, max }: { label: string; name: keyof ClusterSize; max: number }) {
  return (
    <label class="form-row">
      {label}
      <span class="field">
        <input
          type="number"
          name={name}
          min={1}
          max={max}
          defaultValue={DEFAULT_SIZE[name]}
          required
        />
      </span>
    </label>
  );
}
