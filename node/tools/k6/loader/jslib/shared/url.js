// Exports Node's classes for URLs, which only shared libraries find under their global names.

export const classes = { URL, URLSearchParams };
