/**
 * A regular expression for a folder below the root of an application, such as `data` or `public/uploads`. A
 * folder of an image may also be absolute.
 */
export const dataFolder = "^(?!.*(?:^|/)\\.{1,2}(?:/|$))/?[A-Za-z0-9._-]{1,60}(?:/[A-Za-z0-9._-]{1,60}){0,7}$"
