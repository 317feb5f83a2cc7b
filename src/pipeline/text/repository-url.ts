/** Validates the URLs that are passed to git. */

export const URL_FORM = 'https://HOST/PATH, ssh://HOST/PATH, USER@HOST:PATH or an absolute path';

export function hasCredentials(url: string): boolean {
  return /^https?:\/\/[^/]*@|^\w+:\/\/[^/@]*:[^/]*@/.test(url);
}

export function isRepositoryUrl(url: string): boolean {
  const known = /^(?:(?:https?|ssh|git):\/\/[\w[]|file:\/\/\/|\/|\w[\w.-]*@\w[\w.-]*:[^:])/;
  return known.test(url) && !/\p{Cc}/u.test(url);
}
