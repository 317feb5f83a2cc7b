/** The simulator's built-in scenarios, each encoded as a URL fragment. */

export interface Scenario {
  readonly name: string;
  readonly text: string;
  /** The scenario's actions, in the format of the URL's `do` parameter. */
  readonly deeds: string;
}

const MACHINES = ['anser', 'branta', 'chen', 'dafila', 'eider'];

export interface ClusterSize {
  readonly nodes: number;
  /** The CPU slots of each node. */
  readonly slots: number;
}

export const DEFAULT_SIZE: ClusterSize = { nodes: MACHINES.length, slots: 4 };

/** Returns the URL fragment for a list of actions. Every scenario uses the same random seed. */
export function addressOf(deeds = '', { nodes, slots } = DEFAULT_SIZE): string {
  const nameOf = (at: number): string => (nodes > MACHINES.length ? `n${at + 1}` : MACHINES[at]!);
  const machines = Array.from({ length: nodes }, (_, at) => `${nameOf(at)}:${slots}`).join(',');
  return `seed=1&machines=${machines}${deeds === '' ? '' : `&do=${deeds}`}`;
}

export const scenarios: readonly Scenario[] = [
  {
    name: 'Leader crash',
    text: 'The leader is killed during a run. A new leader is elected right away, and the modules from the dead node restart on other nodes.',
    deeds: '500ms+submit+thumbnails;3500ms+kill+leader;14000ms+start+all',
  },
  {
    name: 'Power outage',
    text: 'All nodes lose power at once. When power returns, the run continues and finished modules do not run again.',
    deeds: '500ms+submit+thumbnails;5s+power+all;7500ms+start+all',
  },
  {
    name: 'Network partition',
    text: 'The leader and one other node are cut off. The majority side elects a new leader. The old leader cannot commit anything and steps down.',
    deeds: '500ms+submit+film;4s+cut+leader,follower;16s+heal',
  },
  {
    name: 'One-way network failure',
    text: 'One node can send but not receive. It tries to become leader, which must not disrupt the healthy nodes.',
    deeds: '500ms+submit+film;2500ms+cut+all~follower;14s+heal',
  },
  {
    name: 'Laptop goes to sleep',
    text: 'A laptop is sending letters when its lid is closed. Other nodes take over only once the laptop can no longer be sending them.',
    deeds: '500ms+submit+letters;2300ms+sleep+follower;12s+resume+all',
  },
  {
    name: 'Frozen leader',
    text: 'The leader freezes for six seconds, then resumes as if it were still the leader. The other nodes reject it.',
    deeds: '500ms+submit+film;3s+pause+leader;9s+resume+all',
  },
  {
    name: 'Most nodes fail',
    text: 'Three of five nodes lose power. The other two are too few to elect a leader, so no new modules start. When a third node returns, the run continues.',
    deeds: '500ms+submit+film;3s+power+3,4,5;10s+start+4',
  },
];
