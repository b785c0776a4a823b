"""Adds the extended commands to the model of the databases."""

from tests.kit.search.databases import OK, UNJUDGED, Databases
from tests.kit.search.extended.conditions import Context
from tests.kit.search.extended.documents import Options, document_of
from tests.kit.search.extended.reads import Read, as_map


class ExtendedDatabases(Databases):
    default_dialect = 1

    def documents(self, index):
        if not isinstance(index.schema, Options):
            return super().documents(index)
        found = [document_of(index.schema, name, key.content) for name in self.db.keys if (key := self.get(name))]
        return list(filter(None, found))

    def ft_search_(self, name, *_):
        if not isinstance(self._argv, Read):
            return super().ft_search_(name)
        index = self._index(name)
        if self._reply is not UNJUDGED and not self._says_filling(index):
            options, documents, dialect = index.schema, self.documents(index), self.default_dialect
            context = Context(options, documents, index.synonyms, self.db.dictionaries, dialect, options.language)
            results = self._argv.check(context, self._reply, self._protocol)
            self.counts[f"{self._argv[0].decode()} {'with' if results else 'without'} results"] += 1
            index.may_be_filling = False
        return UNJUDGED

    ft_profile_ = ft_hybrid_ = ft_tagvals_ = ft_spellcheck_ = ft_search_

    def ft_config_(self, _set, _default_dialect, dialect):
        self.default_dialect = int(dialect)
        return OK

    def ft_synupdate_(self, name, group, *terms):
        self._index(name).synonyms.setdefault(group, set()).update(term.decode().lower() for term in terms)
        return OK

    def ft_syndump_(self, name):
        if isinstance(self._reply, list):
            self._reply = sorted((term, group) for term, groups in as_map(self._reply).items() for group in groups)
        return sorted((term.encode(), group) for group, terms in self._index(name).synonyms.items() for term in terms)

    def ft_dictadd_(self, name, *terms):
        known = self.db.dictionaries.get(name, set())
        self.db.dictionaries[name] = known | set(terms)
        return len(set(terms) - known)

    def ft_dictdel_(self, name, *terms):
        known = self.db.dictionaries.get(name, set())
        self.db.dictionaries[name] = known - set(terms)
        return len(known & set(terms))

    def ft_dictdump_(self, name):
        if isinstance(self._reply, list):
            self._reply.sort()
        return sorted(self.db.dictionaries.get(name, ()))
