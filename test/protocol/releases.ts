/** Every released version, oldest first. The tests of compatibility take their releases from here. */
export const RELEASES = [
  { commit: '64ead81', level: 0 },
  { commit: 'db159df', level: 1 },
  { commit: '9f9b8b6', level: 2 },
  { commit: 'd70089f', level: 3 },
  { commit: '97e97275', level: 4 },
  { commit: 'e8a103da', level: 5 },
  { commit: '9dafa073', level: 6 },
  { commit: 'be7634bb', level: 7 },
  { commit: 'fa4cb333', level: 8 },
  { commit: '9c162002', level: 9 },
  { commit: '0beb7b6d3', level: 10 },
] as const;

export const LAST_RELEASE: { readonly commit: string; readonly level: number } = RELEASES.at(-1)!;
