/** The controls that filter a list. Their values are query parameters of the page. */
import { query, setQuery } from '../route.ts';
import { Icon } from './icon.tsx';

const DAY_MS = 86_400_000;

/** The time ranges, by the value of the query parameter `since`. */
export const periods = new Map<string, readonly [text: string, ms: number]>([
  ['10min', ['Last 10 minutes', 600_000]],
  ['1h', ['Last hour', 3_600_000]],
  ['1d', ['Last 24 hours', DAY_MS]],
  ['7d', ['Last 7 days', 7 * DAY_MS]],
  ['30d', ['Last 30 days', 30 * DAY_MS]],
  ['90d', ['Last 90 days', 90 * DAY_MS]],
]);

/** Changes filters, and returns to the first page of the list. */
export function setFilter(parts: Readonly<Record<string, string>>, isStep = true): void {
  setQuery({ ...parts, cursor: '' }, isStep);
}

export function SearchField({ label, hint }: { label: string; hint: string }) {
  return (
    <label class="field search push">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={hint}
        value={query('find')}
        onInput={(event) => setFilter({ find: event.currentTarget.value.trimStart() }, false)}
      />
    </label>
  );
}

/** A menu of values for the query parameter `name`. `any` labels the empty value. */
export function Choice({
  name,
  label,
  any,
  options,
}: {
  name: string;
  label: string;
  any: string;
  options: readonly (readonly [value: string, readonly [text: string, ...unknown[]]])[];
}) {
  return (
    <span class="run-filter">
      <select
        class="button"
        aria-label={label}
        value={query(name)}
        onChange={(event) => setFilter({ [name]: event.currentTarget.value })}
      >
        <option value="">{any}</option>
        {options.map(([value, [text]]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
      <Icon name="down" />
    </span>
  );
}

/** Returns sorted options for a `Choice`, which include the current value of its query parameter. */
export function optionsOf(name: string, values: readonly string[]): [string, [string]][] {
  const all = new Set([...values, query(name)].filter(Boolean));
  return [...all].toSorted().map((value) => [value, [value]]);
}
