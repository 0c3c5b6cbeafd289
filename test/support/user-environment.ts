// Suites run npm and the tools of frameworks as a user would, and these behave differently under NODE_ENV=test.
delete process.env.NODE_ENV
