// Exports Node's URL classes. Only files in jslib/shared can see them as globals.

export const classes = { URL, URLSearchParams };
