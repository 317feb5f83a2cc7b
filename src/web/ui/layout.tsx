/** The building blocks of a page: its frame and header, cards, tabs, banners and empty states. */
import { createContext, type ComponentChildren } from 'preact';
import { useContext } from 'preact/hooks';
import { grouped } from '../../core/text/count.ts';
import { follow } from '../route.ts';
import { Icon, statuses, StatusIcon, type IconName, type Status } from './icon.tsx';

/** Content for the top of every page. */
export const PageNotice = createContext<ComponentChildren>(null);

/** The root of every view. A drawer is rendered after it, as its sibling. */
export function Page({
  class: look = '',
  children,
}: {
  class?: string;
  children?: ComponentChildren;
}) {
  return (
    <main class="page">
      <div class={`content ${look}`}>
        {useContext(PageNotice)}
        {children}
      </div>
    </main>
  );
}

/** The title of a page. `children` are its buttons. */
export function PageHeader({
  title,
  note,
  children,
}: {
  title: ComponentChildren;
  note?: ComponentChildren;
  children?: ComponentChildren;
}) {
  return (
    <header class="page-head">
      <h1>{title}</h1>
      {note ? <span class="muted desktop-only">{note}</span> : null}
      <div class="actions">{children}</div>
    </header>
  );
}

/** A card. Lists and tables fill it; other content belongs in a `div.card-body`. */
export function Card({
  title,
  count,
  note,
  actions,
  class: look = '',
  children,
}: {
  title?: ComponentChildren;
  count?: number | undefined;
  note?: ComponentChildren;
  actions?: ComponentChildren;
  class?: string;
  children?: ComponentChildren;
}) {
  return (
    <section class={`card ${look}`}>
      {title === undefined ? null : (
        <header class="card-head">
          <h2>{title}</h2>
          {count === undefined ? null : <span class="count">{grouped(count)}</span>}
          {note ? <span class="muted small">{note}</span> : null}
          {actions ? <div class="push row">{actions}</div> : null}
        </header>
      )}
      {children}
    </section>
  );
}

interface Tab {
  readonly id: string;
  readonly label: string;
  /** The URL that shows the tab, such as `?tab=logs`. */
  readonly to: string;
  readonly count?: number | undefined;
}

export function Tabs({
  label,
  tabs,
  current,
}: {
  label: string;
  tabs: readonly Tab[];
  current: string;
}) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a
          key={tab.id}
          href={tab.to}
          ref={tab.id === current ? reveal : null}
          aria-current={tab.id === current ? 'page' : undefined}
          onClick={follow}
        >
          {tab.label}
          {tab.count === undefined ? null : <span class="count">{grouped(tab.count)}</span>}
        </a>
      ))}
    </nav>
  );
}

/** Scrolls the current tab into view, because a phone does not show all tabs. */
function reveal(tab: HTMLElement | null): void {
  tab?.parentElement!.scrollTo(tab.offsetLeft - innerWidth / 2, 0);
}

export function Banner({
  state,
  title,
  actions,
  children,
}: {
  state: Status;
  title: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}) {
  return (
    <section class={`banner ${statuses[state][1]}`}>
      <StatusIcon state={state} label="" />
      <div>
        <h2>{title}</h2>
        <p>{children}</p>
      </div>
      {actions ? <div class="actions">{actions}</div> : null}
    </section>
  );
}

/** Says that there is nothing to show. `children` say what to do next. */
export function Empty({
  icon,
  title,
  children,
}: {
  icon?: IconName;
  title: string;
  children?: ComponentChildren;
}) {
  return (
    <div class="empty-state">
      {icon && <Icon name={icon} class="large" />}
      <b>{title}</b>
      <div>{children}</div>
    </div>
  );
}
