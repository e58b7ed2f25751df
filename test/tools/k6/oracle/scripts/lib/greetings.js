export const greeting = open("./greeting.txt");

export const read = (path) => open(path);
