/** Derives the requests that a node can send to the leader from the table of log commands. */
import { commands, type CommandRow } from '../core/cell/spec/commands.ts';
import { struct, type Fields, type UnionShape, type Variant } from '../records/shape.ts';

/** The leader sets these fields of a command, so a request does not have them. */
const LEADER_FIELDS = ['now', 'wall', 'legacyKeys', 'shift'] as const;

type Rows = typeof commands;

type RequestOf<Type, Row> = Row extends { request: infer Request; fields: infer All }
  ? Variant<
      Request extends { name: infer Name } ? Name : Type,
      Extract<Request extends { fields: infer Own } ? Own : Omit<All, LeaderField>, Fields>
    >
  : never;
type LeaderField = (typeof LEADER_FIELDS)[number];

export type ClientRequest = { [Type in keyof Rows]: RequestOf<Type, Rows[Type]> }[keyof Rows];

interface RequestRow extends Required<Omit<NonNullable<CommandRow['request']>, 'isInternal'>> {
  readonly command: string;
  readonly since: number;
  readonly isInternal: boolean;
}

const rows = Object.entries<CommandRow>(commands)
  .flatMap(([command, { since = 0, fields: all, request }]): RequestRow[] => {
    if (request === undefined) return [];
    const fields = { ...(all as Fields) };
    for (const field of LEADER_FIELDS) delete fields[field];
    return [{ command, since, name: command, fields, isInternal: false, ...request }];
  })
  .sort((a, b) => a.position - b.position);

export function requestRow({ type }: ClientRequest): RequestRow {
  return rows.find(({ name }) => name === type)!;
}

export const clientRequest: UnionShape<ClientRequest> = {
  kind: 'union',
  variants: Object.fromEntries(rows.map(({ name, fields }) => [name, struct(fields)])),
};

/** Returns the request keys of the runs that a client submits. A trigger derives its own. */
export function requestKeysOf(request: ClientRequest): string[] {
  if (request.type === 'submitJobs') return request.jobs.map(({ requestKey }) => requestKey);
  return 'requestKey' in request ? [request.requestKey] : [];
}
