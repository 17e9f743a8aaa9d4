"""What earlier commits stored opens whole with today's code, and can be written to.

Each archive in ``fixtures`` was written by one commit's own code: format 1 by 6cc8c83, format 2 by
508be9f9, format 3 by 9f3c9dd7, format 4 by abb2e909, format 5 by 23c8213c, format 6 by
47170916f and format 7 by ebaa15fa1. Its keys and passwords are made up. ``regenerate.py`` writes it
again, with ``writer.py.txt``, whose suffix keeps refactoring tools away from the old names in it.
Format 7 also has a flow for each default, in ``work/defaults``, with its inputs and its results.
If a test here fails, add a migration; do not regenerate the fixture with newer code.

Other tests open these, so the fixtures leave them out:

- canvas files of 508be9f9: ``notebook/test_drawn_ownership.py``
- chat records of 508be9f9: ``features/documents/test_release_0_2.py``
- what the browser stores: ``web/canvas/drafts.test.tsx`` and ``web/lab/stored.test.ts``
"""
