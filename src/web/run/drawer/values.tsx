/** A titled list of names and values in the module drawer. */

export function Values({
  title,
  rows,
  isProse = false,
}: {
  title: string;
  rows: readonly (readonly [name: string, value: string])[];
  /** Whether the rows are words rather than code. Rows of words without a value are omitted. */
  isProse?: boolean;
}) {
  const shown = isProse ? rows.filter(([, value]) => value !== '') : rows;
  return shown.length === 0 ? null : (
    <section>
      <h3>{title}</h3>
      <dl class={isProse ? 'drawer-values' : 'drawer-values code'}>
        {shown.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd dir="auto">{value}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
