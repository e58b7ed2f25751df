exports.nothing = async () => {};
