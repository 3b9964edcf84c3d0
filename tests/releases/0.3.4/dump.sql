--
-- PostgreSQL database dump
--

\restrict JmiT57ZDfsstGSYgN29URTQNgSNJHHphSSnhpiphNOioueyU7ymTivqWHJ9huix

-- Dumped from database version 15.20 (Debian 15.20-0+deb12u1)
-- Dumped by pg_dump version 15.20 (Debian 15.20-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: gundb; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA gundb;


ALTER SCHEMA gundb OWNER TO postgres;

--
-- Name: tracked; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA tracked;


ALTER SCHEMA tracked OWNER TO postgres;

--
-- Name: SCHEMA tracked; Type: COMMENT; Schema: -; Owner: postgres
--

COMMENT ON SCHEMA tracked IS 'Histories of tracked tables: a stream for each (gundb.track_table)';


--
-- Name: gundb; Type: EXTENSION; Schema: -; Owner: -
--

CREATE EXTENSION IF NOT EXISTS gundb WITH SCHEMA gundb;


--
-- Name: EXTENSION gundb; Type: COMMENT; Schema: -; Owner: 
--

COMMENT ON EXTENSION gundb IS 'Always locally writable, multi-master, conflict-free event sourcing';


--
-- Name: count_events(jsonb, gundb.event); Type: FUNCTION; Schema: public; Owner: postgres
--

CREATE FUNCTION public.count_events(state jsonb, event gundb.event) RETURNS jsonb
    LANGUAGE sql IMMUTABLE
    AS $$SELECT pg_catalog.jsonb_build_object('n', coalesce((state->>'n')::int, 0) + 1, 'last', event.type)$$;


ALTER FUNCTION public.count_events(state jsonb, event gundb.event) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: definition; Type: TABLE; Schema: gundb; Owner: postgres
--

CREATE TABLE gundb.definition (
)
INHERITS (gundb.event);


ALTER TABLE gundb.definition OWNER TO postgres;

--
-- Name: TABLE definition; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON TABLE gundb.definition IS 'The system stream: streams, event types and sites, as events.';


--
-- Name: COLUMN definition.site; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN definition.lane; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN definition.seq; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN definition.hlc; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN definition.xact; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN definition.epoch; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN definition.id; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN definition.chain; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN definition.salt; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN definition.type; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN definition.key; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN definition.data; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.data IS 'Content of the event.';


--
-- Name: COLUMN definition.meta; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: audit; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.audit (
)
INHERITS (gundb.event);


ALTER TABLE public.audit OWNER TO postgres;

--
-- Name: TABLE audit; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.audit IS 'gundb stream "audit"';


--
-- Name: COLUMN audit.site; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN audit.lane; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN audit.seq; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN audit.hlc; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN audit.xact; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN audit.epoch; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN audit.id; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN audit.chain; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN audit.salt; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN audit.type; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN audit.key; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN audit.data; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.data IS 'Content of the event.';


--
-- Name: COLUMN audit.meta; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: counted; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.counted (
    key text NOT NULL,
    state jsonb DEFAULT public.count_events(NULL::jsonb, NULL::gundb.event)
)
WITH (fillfactor='80');


ALTER TABLE public.counted OWNER TO postgres;

--
-- Name: TABLE counted; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.counted IS 'gundb view of stream "moves"';


--
-- Name: merged; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.merged (
    id integer NOT NULL,
    n gundb.pncounter,
    words gundb.set,
    note gundb.lww
);


ALTER TABLE public.merged OWNER TO postgres;

--
-- Name: moves; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.moves (
)
INHERITS (gundb.event);


ALTER TABLE public.moves OWNER TO postgres;

--
-- Name: TABLE moves; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.moves IS 'gundb stream "moves"';


--
-- Name: COLUMN moves.site; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN moves.lane; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN moves.seq; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN moves.hlc; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN moves.xact; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN moves.epoch; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN moves.id; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN moves.chain; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN moves.salt; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN moves.type; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN moves.key; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN moves.data; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.data IS 'Content of the event.';


--
-- Name: COLUMN moves.meta; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: product; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.product (
    id integer NOT NULL,
    title text NOT NULL,
    price numeric(8,2)
);


ALTER TABLE public.product OWNER TO postgres;

--
-- Name: product_id_seq; Type: SEQUENCE; Schema: public; Owner: postgres
--

CREATE SEQUENCE public.product_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER TABLE public.product_id_seq OWNER TO postgres;

--
-- Name: product_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: postgres
--

ALTER SEQUENCE public.product_id_seq OWNED BY public.product.id;


--
-- Name: stock; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.stock (
    key text NOT NULL,
    total numeric,
    events bigint,
    mean numeric,
    "least" timestamp with time zone,
    most date,
    last text,
    first jsonb,
    latest text,
    places text[],
    labels text[],
    sure text[],
    is_on boolean,
    is_off boolean,
    notes jsonb
)
WITH (fillfactor='80');


ALTER TABLE public.stock OWNER TO postgres;

--
-- Name: TABLE stock; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.stock IS 'gundb view of stream "moves"';


--
-- Name: product; Type: TABLE; Schema: tracked; Owner: postgres
--

CREATE TABLE tracked.product (
)
INHERITS (gundb.event);


ALTER TABLE tracked.product OWNER TO postgres;

--
-- Name: TABLE product; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON TABLE tracked.product IS 'gundb stream "product"';


--
-- Name: COLUMN product.site; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN product.lane; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN product.seq; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN product.hlc; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN product.xact; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN product.epoch; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN product.id; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN product.chain; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN product.salt; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN product.type; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN product.key; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN product.data; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.data IS 'Content of the event.';


--
-- Name: COLUMN product.meta; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: definition data; Type: DEFAULT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: definition meta; Type: DEFAULT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: audit data; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: audit meta; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: moves data; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: moves meta; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: product id; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.product ALTER COLUMN id SET DEFAULT nextval('public.product_id_seq'::regclass);


--
-- Name: product data; Type: DEFAULT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: product meta; Type: DEFAULT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Data for Name: adoption; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.adoption (name, problem, since, tries, made) FROM stdin;
\.


--
-- Data for Name: consumer_option; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_option (name, reverted) FROM stdin;
\.


--
-- Data for Name: consumer_skipped; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_skipped (consumer, stream, id) FROM stdin;
\.


--
-- Data for Name: consumer_state; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_state (name, stream, types, "position", owner, created, moved) FROM stdin;
reader	moves	\N	{"bbd44dc3-f2ba-4504-b08b-bc53a5817d5c": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"c237d197c0f6-0": 60}}}	postgres	2026-12-26 15:10:39.751416+00	2026-12-26 15:10:39.75453+00
\.


--
-- Data for Name: definer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definer (site, since) FROM stdin;
35165a0e-92f3-48e5-8143-d992083644b5	2026-12-26 15:10:40.41792+00
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	2026-12-26 15:10:40.41792+00
\.


--
-- Data for Name: definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definition (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	1	2026-12-26T15:10:39.548Z-0000	2026-12-26T15:10:39.548Z-0000	0	01a2b2e7-67bc-7000-8235-2e5831e4ac0a	d05822ae0d2241dd3d6be6871615130a	fc058e73-a3a5-6d2f-8711-9ff05a7aeb88	SiteNamed	bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	{"name": "paris", "site": "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	2	2026-12-26T15:10:39.588Z-0000	2026-12-26T15:10:39.588Z-0000	0	01a2b2e7-67e4-7000-9a19-614489e376bd	545bb7a3ab85d5d26b1d278c70ec582b	1aebd1ea-8d7a-ccea-b33c-f6ee8829b54d	StreamDeclared	moves	{"name": "moves", "closed": false}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	3	2026-12-26T15:10:39.616Z-0000	2026-12-26T15:10:39.616Z-0000	0	01a2b2e7-6800-7000-a229-db9ec3ab179c	d9d1514243d159209470f19c6fb4c908	4758d8c9-ed4d-2263-3878-1edc98c8214d	StreamDeclared	audit	{"name": "audit", "closed": false}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	4	2026-12-26T15:10:39.648Z-0000	2026-12-26T15:10:39.648Z-0000	0	01a2b2e7-6820-7000-a369-d92e9380eac4	e91a1d253b3e9fef55c92f3f0e67f5e0	236709b3-e42f-cadd-20fc-13c80f52d6dc	EventDefined	moves	{"type": "Checked", "schema": {"required": ["qty"]}, "stream": "moves", "version": 1}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	5	2026-12-26T15:10:39.803Z-0000	2026-12-26T15:10:39.803Z-0000	0	01a2b2e7-68bb-7000-989f-9963e901989f	f4f882bcd5c97ee13f9b42ef03eb61ec	603ceda5-ef6d-2185-44d5-7ffd40ccc2c0	StreamDeclared	product	{"name": "product", "closed": false}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	6	2026-12-26T15:10:39.804Z-0000	2026-12-26T15:10:39.803Z-0000	0	01a2b2e7-68bc-7000-9463-70d161dd2c15	6ad34e839657d40b2233d07e1756fecc	056a673e-8833-fba4-8978-d71f56ebe723	TableTracked	product	{"key": ["id"], "origin": "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c", "columns": {"id": "id", "name": "name", "price": "price"}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	7	2026-12-26T15:10:39.818Z-0000	2026-12-26T15:10:39.803Z-0000	0	01a2b2e7-68ca-7000-9c2f-cef6f7439b9c	eeb46add3e612901e2a9dfb2d09538bb	8510ef7b-5b93-2f35-e690-57de75e12bca	KeysClaimed	product/id	{"keys": [1, 2147483647], "origin": "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	8	2026-12-26T15:10:39.845Z-0000	2026-12-26T15:10:39.845Z-0000	0	01a2b2e7-68e5-7000-a7bc-f50e8e15c5c9	877c26701494c5a1421d0c9495d63b66	191ac5ca-6875-dd7a-5ff7-720286044286	TableTracked	product	{"key": ["id"], "origin": "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c", "columns": {"id": "id", "price": "price", "title": "name"}}	{}
35165a0e-92f3-48e5-8143-d992083644b5	1e6967c1db86-0	1	2026-12-26T15:10:40.175Z-0000	2026-12-26T15:10:40.175Z-0000	0	01a2b2e7-6a2f-7dd6-b63e-35bd07821c82	20504b3cb89c188687d1a3c5189ee028	d519f299-5c9b-79ae-cfb7-1963301c4e83	SiteNamed	35165a0e-92f3-48e5-8143-d992083644b5	{"name": "boat", "site": "35165a0e-92f3-48e5-8143-d992083644b5"}	{}
\.


--
-- Data for Name: dismissed; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.dismissed (site, run, since) FROM stdin;
\.


--
-- Data for Name: epoch; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch (site, run, number, clock, since) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	213544995373302	0	{}	2026-12-26T15:10:39.512Z-0000
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	113671342954007	0	{"bbd44dc3-f2ba-4504-b08b-bc53a5817d5c": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"c237d197c0f6-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"c237d197c0f6-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"c237d197c0f6-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c237d197c0f6-0": 8}}}	2026-12-26T15:10:44.512Z-0001
35165a0e-92f3-48e5-8143-d992083644b5	33438061157254	0	{}	\N
35165a0e-92f3-48e5-8143-d992083644b5	33438061157254	1	{"bbd44dc3-f2ba-4504-b08b-bc53a5817d5c": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"c237d197c0f6-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"c237d197c0f6-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"67622c049617-0": 1, "c237d197c0f6-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c237d197c0f6-0": 8}}}	\N
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	113671342954007	1	{"35165a0e-92f3-48e5-8143-d992083644b5": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"1e6967c1db86-0": 2}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"1e6967c1db86-0": 1}}, "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"c237d197c0f6-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"c237d197c0f6-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"c237d197c0f6-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c237d197c0f6-0": 8}}}	2026-12-26T15:10:44.512Z-0004
\.


--
-- Data for Name: epoch_block; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch_block (site, run, number, clock, since, later, thinned) FROM stdin;
\.


--
-- Data for Name: forget_due; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.forget_due (dot, stream, id, is_order, is_trusted, reason, sqlstate, since, tries) FROM stdin;
\.


--
-- Data for Name: forget_name; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.forget_name (id, stream, "order") FROM stdin;
\.


--
-- Data for Name: forget_order; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.forget_order (stream, id, site, record) FROM stdin;
\.


--
-- Data for Name: inbox; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.inbox (peer, site, run, number, part, is_last, bundle, since) FROM stdin;
\.


--
-- Data for Name: known_links; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.known_links (is_one, known) FROM stdin;
\.


--
-- Data for Name: left_stream; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.left_stream (name, since, declared_by) FROM stdin;
\.


--
-- Data for Name: own_run; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.own_run (site, run, previous, started) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	213544995373302	\N	2026-12-26T15:10:39.512Z-0000
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	113671342954007	213544995373302	2026-12-26T15:10:44.512Z-0001
\.


--
-- Data for Name: peer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer (name, url, push, pull, accept, options, paused_since, paused_reason, added) FROM stdin;
tokyo	file:///media/stick	{moves}	{*}	any	{}	\N	\N	2026-12-26 15:10:39.755022+00
hub	postgres://paris@hub.invalid/shop	{*}	{*}	any	{}	2026-12-26 15:10:39.759714+00	recorded	2026-12-26 15:10:39.758054+00
\.


--
-- Data for Name: peer_grant; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer_grant (role, push, pull, accept, granted) FROM stdin;
\.


--
-- Data for Name: peering; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peering (began) FROM stdin;
2026-12-26 15:10:39.755022+00
\.


--
-- Data for Name: refused; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.refused (dot, chain, kind, reason, since, tries, transaction) FROM stdin;
\.


--
-- Data for Name: reverting; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.reverting (stream) FROM stdin;
moves
\.


--
-- Data for Name: span; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.span (site, xact, hlc, stream, events) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	2026-12-26T15:10:39.746Z-0000	2026-12-26T15:10:39.747Z-0000	64ef4575-f69c-5105-9bc1-996c1d228e93	1
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	2026-12-26T15:10:39.746Z-0000	2026-12-26T15:10:39.747Z-0000	20fe9d37-b26f-5002-8861-80470dfa32b6	1
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	2026-12-26T15:10:39.803Z-0000	2026-12-26T15:10:39.818Z-0000	6658f1db-a14e-57f0-9b7a-ac1e62b9164f	3
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	2026-12-26T15:10:39.803Z-0000	2026-12-26T15:10:39.818Z-0000	5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36	2
\.


--
-- Data for Name: staged; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.staged (site, run, xact, "greatest", dot, kind, stream, until, accepted, reason, since, tries, document, sqlstate) FROM stdin;
\.


--
-- Data for Name: table_late; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.table_late (relation, key, hlc, dot, reason, sqlstate, since, tries, tried) FROM stdin;
\.


--
-- Data for Name: trust_note; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.trust_note (name, note) FROM stdin;
\.


--
-- Data for Name: view_begin; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_begin (view, types) FROM stdin;
\.


--
-- Data for Name: view_definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_definition (relation, number, stream, columns, key, types, filter, deletes, strict, initial) FROM stdin;
public.stock	1	moves	{\n    "total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}}, "events": {"fold": "count"}, "mean": {"fold": "avg", "value": "qty"},\n    "least": {"fold": "min", "value": "at", "type": "timestamptz"}, "most": {"fold": "max", "value": "day", "type": "date"},\n    "last": {"fold": "lww", "value": "place"}, "first": {"fold": "fww", "value": "document", "type": "jsonb"},\n    "latest": {"fold": "lww", "value": "place", "by": "at"}, "places": {"fold": "mv", "value": "place"},\n    "labels": {"fold": "set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},\n    "sure": {"fold": "rw_set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},\n    "is_on": {"fold": "flag", "value": {"Switched": "on"}}, "is_off": {"fold": "dw_flag", "value": {"Switched": "on"}},\n    "notes": {"fold": "map", "key": {"Noted": "name"}, "value": {"Noted": "note"}, "remove": {"Erased": "name"}}}	@key	\N	\N	{Gone}	f	\N
public.counted	2	moves	{}	@key	\N	\N	{}	f	{}
\.


--
-- Data for Name: view_late; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_late (view, key, shown, dot, again, reason, sqlstate, since, tries, tried) FROM stdin;
\.


--
-- Data for Name: view_pending; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_pending (view, key, dot, reason, sqlstate, refused, since, tries) FROM stdin;
1	k5	bbd44dc3-f2ba-4504-b08b-bc53a5817d5c/64ef4575-f69c-5105-9bc1-996c1d228e93/c237d197c0f6-0/69	column "total", path qty: "no number" is not a number	22P02	f	2026-12-26 15:10:39.72309+00	1
\.


--
-- Data for Name: view_skipped; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_skipped (view, lane, events) FROM stdin;
\.


--
-- Data for Name: view_state; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_state (view, key, state) FROM stdin;
1	\\x02026b30	\\x01010101a2b2e7684f0005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000070001a2b2e768530005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000380000080e010803333738020805080333373803010414323032362d30332d30325430383a30383a30305a0401050a323032362d30322d313806010001a2b2e768530005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003800010207706c616365203207010001a2b2e7684f0005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000007000107087b226e223a20377d0601010214323032362d30332d30395430383a30353a30305a01a2b2e768510006bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600002300010207706c61636520320801030474727565010001a2b2e768530005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003800010207706c61636520320101a2b2e768530005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000038000900000a000b00000c000d0000
1	\\x02026b36	\\x01010101a2b2e7684f000bbbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600000d0001a2b2e768530004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000370000040e010403323034020405040332303403010414323032362d30332d30315430383a30373a30305a0401050a323032362d30322d313506010001a2b2e768530004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003700010207706c616365203107010001a2b2e7684f000bbbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600000d000107097b226e223a2031337d0601010214323032362d30332d30365430383a30313a30305a01a2b2e768520005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600002900010207706c61636520320801030474727565010001a2b2e768530004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003700010207706c61636520310101a2b2e768530004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000037000900000a000b00000c000d0000
2	\\x02026b36	\\x010101a2b2e768530004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000370004197b226e223a20342c20226c617374223a20224d6f766564227d
2	\\x02026b31	\\x010101a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db8600000101101a7b226e223a2031362c20226c617374223a20224d6f766564227d
1	\\x02026b35	\\x01010101a2b2e7684f0003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000050001a2b2e768530003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000360000080e010803333534020805080333353403010414323032362d30332d30315430383a30343a30305a0401050a323032362d30322d313806010001a2b2e768530003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003600010207706c616365203007010001a2b2e7684f0003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000005000107087b226e223a20357d0601010214323032362d30332d30395430383a30363a30305a01a2b2e76850000cbbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600001a00010207706c61636520320801030474727565010001a2b2e768530003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003600010207706c61636520300101a2b2e768530003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000036000900000a000b00000c000d0000
2	\\x02036e6577	\\x010101a2b2e77b20000435165a0e92f348e58143d992083644b51e6967c1db860000020101197b226e223a20312c20226c617374223a20224d6f766564227d
2	\\x02026b30	\\x010101a2b2e768530005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000380008197b226e223a20382c20226c617374223a20224d6f766564227d
1	\\x02026b31	\\x01010301a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db860000010101a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db860000010101a2b2e77b200002bbd44dc3f2ba4504b08bbc53a5817d5c67622c0496170000010001a2b2e77b200002bbd44dc3f2ba4504b08bbc53a5817d5c67622c0496170000010001a2b2e7684e0000bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000010001a2b2e768830000bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600004a0000100e010d053439372e350210050d053530312e3503010414323032362d30332d30315430383a30363a30305a0401050a323032362d30322d313806010001a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db8600000101010204626f617407010001a2b2e7684e0000bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000001000107087b226e223a20317d0601010214323032362d30332d30395431303a30303a30305a01a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db8600000101010204626f61740801030474727565010001a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db8600000101010204626f61740201a2b2e77b20000335165a0e92f348e58143d992083644b51e6967c1db860000010101a2b2e768530006bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000039000901020162010001a2b2e7686b0002bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003f00000101a2b2e7686b0003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000040000a0202016100010001a2b2e7686b0003bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000040000201620101a2b2e7686b0002bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003f00000b00000c000d0000
1	\\x02036e6577	\\x01010101a2b2e77b20000435165a0e92f348e58143d992083644b51e6967c1db860000020101a2b2e77b20000435165a0e92f348e58143d992083644b51e6967c1db860000020100010e010101380201050101380300040006010001a2b2e77b20000435165a0e92f348e58143d992083644b51e6967c1db8600000201010204626f6174070006000801030474727565010001a2b2e77b20000435165a0e92f348e58143d992083644b51e6967c1db8600000201010204626f61740101a2b2e77b20000435165a0e92f348e58143d992083644b51e6967c1db86000002010900000a000b00000c000d0000
1	\\x02026b32	\\x01010101a2b2e7684f0000bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000020001a2b2e7686b0005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600004200000b0e010903343035020b05090334303503010414323032362d30332d30315430383a30393a30305a0401050a323032362d30322d313806010001a2b2e768530007bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003a00010207706c616365203107010001a2b2e7684f0000bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000002000107087b226e223a20327d0601010214323032362d30332d30395430383a30343a30305a01a2b2e768520008bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600002c00010207706c61636520320801030474727565010001a2b2e768530007bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003a00010207706c61636520310101a2b2e768530007bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003a000900000a000b01030474727565010001a2b2e7686b0004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000410000000c010304747275650101a2b2e7686b0004bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600004100000d0102016e010001a2b2e7686b0005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000420001070422c3a9220101a2b2e7686b0005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600004200
1	\\x02026b33	\\x0101000101a2b2e7686b0006bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600004300000e01000130020005000130030004000600070006000800000900000a000b00000c000d0000
1	\\x02026b34	\\x01010101a2b2e7684f0002bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000040001a2b2e7686b0007bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600004400000a0e010903343332020a050a0334333303010414323032362d30332d30315430383a30383a30305a0401050a323032362d30322d313806010001a2b2e768530009bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003c00010207706c616365203007010001a2b2e7684f0002bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000004000107087b226e223a20347d0601010214323032362d30332d30395430383a30333a30305a01a2b2e768530002bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003500010207706c61636520320801030474727565010001a2b2e768530009bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003c00010207706c61636520300101a2b2e768530009bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f600003c000900000a000b00000c000d0000
2	\\x02026b32	\\x010101a2b2e7686b0005bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000042000b1a7b226e223a2031312c20226c617374223a20224e6f746564227d
2	\\x02026b33	\\x010101a2b2e7686b0006bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000043000a197b226e223a2031302c20226c617374223a2022476f6e65227d
2	\\x02026b34	\\x010101a2b2e7686b0007bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f6000044000a1c7b226e223a2031302c20226c617374223a2022436865636b6564227d
2	\\x02026b35	\\x010101a2b2e7686b0008bbd44dc3f2ba4504b08bbc53a5817d5cc237d197c0f60000450009197b226e223a20392c20226c617374223a20224d6f766564227d
\.


--
-- Data for Name: view_suspect; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_suspect (view) FROM stdin;
\.


--
-- Data for Name: view_upcast; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_upcast (view, upcasts) FROM stdin;
\.


--
-- Data for Name: audit; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.audit (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	1	2026-12-26T15:10:39.746Z-0000	2026-12-26T15:10:39.746Z-0000	0	01a2b2e7-6882-7000-90d7-dde43a115cb3	fcc1760975b5c27f2974ba858f97fb88	56ae8665-daa0-de28-89a5-6ce18d921476	Seen	k1	{}	{}
\.


--
-- Data for Name: counted; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.counted (key, state) FROM stdin;
k0	{"n": 8, "last": "Moved"}
k2	{"n": 11, "last": "Noted"}
k3	{"n": 10, "last": "Gone"}
k4	{"n": 10, "last": "Checked"}
k5	{"n": 9, "last": "Moved"}
k6	{"n": 4, "last": "Moved"}
k1	{"n": 16, "last": "Moved"}
new	{"n": 1, "last": "Moved"}
\.


--
-- Data for Name: merged; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.merged (id, n, words, note) FROM stdin;
1	{"pncounter": {"bbd44dc3-f2ba-4504-b08b-bc53a5817d5c/15a9500000000000": [5, 0]}}	{"set": {"live": [["a", "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c/15a9500000000000", 1]], "seen": {"bbd44dc3-f2ba-4504-b08b-bc53a5817d5c/15a9500000000000": [[1, 1]]}}}	{"lww": {"at": "2026-12-26T15:10:39.767Z-0000", "by": "bbd44dc3-f2ba-4504-b08b-bc53a5817d5c/15a9500000000000", "value": "b"}}
\.


--
-- Data for Name: moves; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.moves (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	1	2026-12-26T15:10:39.694Z-0000	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684e-7000-85c3-581edbd01d7b	26e2d23ffe5262b34a7f383a81913c0a	673f13d8-6866-f366-dad1-1dce7871535a	Moved	k1	{"at": "2026-03-02T08:01:00Z", "day": "2026-02-11", "qty": 1.5, "place": "place 1", "document": {"n": 1}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	2	2026-12-26T15:10:39.695Z-0000	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7000-8b5f-7023a7d68009	7e7e5108d919de311cf518380c1ef0c8	66621d16-953d-5292-bdb5-ab12df126ea7	Moved	k2	{"at": "2026-03-03T08:02:00Z", "day": "2026-02-12", "qty": 3.0, "place": "place 2", "document": {"n": 2}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	3	2026-12-26T15:10:39.695Z-0001	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7001-9641-e9bf3457d6b7	7ea1cba3437afe7defacb8f572cbf18e	99ad61a7-db59-b5ef-3fef-d1a9b4265e00	Moved	k3	{"at": "2026-03-04T08:03:00Z", "day": "2026-02-13", "qty": 4.5, "place": "place 0", "document": {"n": 3}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	4	2026-12-26T15:10:39.695Z-0002	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7002-bc38-31680d2b80ad	98a1325d957344e475af63d4e64b4a93	8e5af87f-919f-ec9d-7e08-4f1b09bfa4b0	Moved	k4	{"at": "2026-03-05T08:04:00Z", "day": "2026-02-14", "qty": 6.0, "place": "place 1", "document": {"n": 4}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	5	2026-12-26T15:10:39.695Z-0003	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7003-becc-28e0526c0dd4	12c7a41309fe6ed344f476dfc561b623	761d3ee9-20f6-11a6-914d-5c8c08674ad8	Moved	k5	{"at": "2026-03-06T08:05:00Z", "day": "2026-02-15", "qty": 7.5, "place": "place 2", "document": {"n": 5}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	6	2026-12-26T15:10:39.695Z-0004	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7004-9818-f9b568eb9193	687eb8ed64c552192d6054c2a417e892	c0359c89-83eb-fa90-07b1-5ddaeaaac375	Moved	k6	{"at": "2026-03-07T08:06:00Z", "day": "2026-02-16", "qty": 9.0, "place": "place 0", "document": {"n": 6}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	7	2026-12-26T15:10:39.695Z-0005	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7005-91b8-67d2847cf373	9340cb85abbdc67ac7fd9ff36080db30	86af32de-3e83-d034-361e-3bb710276482	Moved	k0	{"at": "2026-03-08T08:07:00Z", "day": "2026-02-17", "qty": 10.5, "place": "place 1", "document": {"n": 7}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	8	2026-12-26T15:10:39.695Z-0006	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7006-9eeb-7150c25c809c	fc698dc09f9cfa8a747d324f154024a1	535c0f77-4f14-5fb0-26b2-a6cc58309c93	Moved	k1	{"at": "2026-03-09T08:08:00Z", "day": "2026-02-18", "qty": 12.0, "place": "place 2", "document": {"n": 8}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	9	2026-12-26T15:10:39.695Z-0007	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7007-b8c3-d75f844aaf19	605a0f73f264aba7e75af9e185d69ff1	d34f8027-0495-ac1d-412b-a1a195b62e0a	Moved	k2	{"at": "2026-03-01T08:09:00Z", "day": "2026-02-10", "qty": 13.5, "place": "place 0", "document": {"n": 9}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	10	2026-12-26T15:10:39.695Z-0008	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7008-a793-da97f4a97ad7	e50a33908d8dbb6aed142e6221b279bd	91fb4a2c-4f1d-6781-8a84-c0da64fb3a9c	Moved	k3	{"at": "2026-03-02T08:00:00Z", "day": "2026-02-11", "qty": 15.0, "place": "place 1", "document": {"n": 10}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	11	2026-12-26T15:10:39.695Z-0009	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-7009-9b65-0c159f430ee4	94735da77344515d2f0a421b00c4c10a	fe0a747a-8257-fc40-ed3d-9b08ef849592	Moved	k4	{"at": "2026-03-03T08:01:00Z", "day": "2026-02-12", "qty": 16.5, "place": "place 2", "document": {"n": 11}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	12	2026-12-26T15:10:39.695Z-000a	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-700a-986e-3f81d5c48d14	7feb49e31e5491ebb73d311f54c720ca	147d3610-5fa0-0a43-a62d-007a036af23b	Moved	k5	{"at": "2026-03-04T08:02:00Z", "day": "2026-02-13", "qty": 18.0, "place": "place 0", "document": {"n": 12}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	13	2026-12-26T15:10:39.695Z-000b	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-684f-700b-bfa3-6a80a232116d	d67e50117908d59e8b4e9295edb281e9	2ccaa597-4611-cd18-82a1-dada461cea4b	Moved	k6	{"at": "2026-03-05T08:03:00Z", "day": "2026-02-14", "qty": 19.5, "place": "place 1", "document": {"n": 13}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	14	2026-12-26T15:10:39.696Z-0000	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7000-9dbe-318dcf375a17	6e485cd045b08fad7c0d88c9c919697d	58b4c71c-c483-376f-53be-d313b9eda4b5	Moved	k0	{"at": "2026-03-06T08:04:00Z", "day": "2026-02-15", "qty": 21.0, "place": "place 2", "document": {"n": 14}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	15	2026-12-26T15:10:39.696Z-0001	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7001-9c00-fc40b1a089c5	c0b6b5933c1422546ab09aaaf9af8a15	f1252143-e975-cb0c-ec4b-3276b70f0ed5	Moved	k1	{"at": "2026-03-07T08:05:00Z", "day": "2026-02-16", "qty": 22.5, "place": "place 0", "document": {"n": 15}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	16	2026-12-26T15:10:39.696Z-0002	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7002-8f43-68aec4d4f102	46d909fa405d479d4916ab8b50ae32d3	e79e70f5-9d76-b2c7-24c3-8ddfc4f3b0ac	Moved	k2	{"at": "2026-03-08T08:06:00Z", "day": "2026-02-17", "qty": 24.0, "place": "place 1", "document": {"n": 16}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	17	2026-12-26T15:10:39.696Z-0003	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7003-8a12-64c3c931965f	f45b97eb505c55b4f958c4f87f2b0c39	93eb0c84-ea22-7e11-6f66-f1145c0df60c	Moved	k3	{"at": "2026-03-09T08:07:00Z", "day": "2026-02-18", "qty": 25.5, "place": "place 2", "document": {"n": 17}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	18	2026-12-26T15:10:39.696Z-0004	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7004-9e2c-8489f0bbda85	4bbc0f825b0c39b4fb95cf3fa44c05a6	01c1f634-3015-04b7-da86-aa2e4a1dc2ea	Moved	k4	{"at": "2026-03-01T08:08:00Z", "day": "2026-02-10", "qty": 27.0, "place": "place 0", "document": {"n": 18}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	19	2026-12-26T15:10:39.696Z-0005	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7005-bee3-a152cd020976	00321346434848e11d6456cba52dc87c	dd39dde7-2d32-6436-da96-c03d82acc4e3	Moved	k5	{"at": "2026-03-02T08:09:00Z", "day": "2026-02-11", "qty": 28.5, "place": "place 1", "document": {"n": 19}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	20	2026-12-26T15:10:39.696Z-0006	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7006-9867-268afcf9aa34	1d16078f5a416a6ed5a1458d61044fe7	6bb2229c-d75a-b711-a42d-ede028feea69	Moved	k6	{"at": "2026-03-03T08:00:00Z", "day": "2026-02-12", "qty": 30.0, "place": "place 2", "document": {"n": 20}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	21	2026-12-26T15:10:39.696Z-0007	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7007-9e3f-c7a7298b018f	dbfc9516b42f11896aec746caca6e16d	dce26b8e-9f63-1af8-02a5-bed9a2caf88d	Moved	k0	{"at": "2026-03-04T08:01:00Z", "day": "2026-02-13", "qty": 31.5, "place": "place 0", "document": {"n": 21}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	22	2026-12-26T15:10:39.696Z-0008	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7008-b4e3-4d96cb59ab4f	b7b5108ab809d5ddb93ce5686eae23dc	53ebfd99-8d79-8006-0d81-8cc0bb619645	Moved	k1	{"at": "2026-03-05T08:02:00Z", "day": "2026-02-14", "qty": 33.0, "place": "place 1", "document": {"n": 22}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	23	2026-12-26T15:10:39.696Z-0009	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-7009-808f-74e259482941	7af92bca08708b6d25aa34e009656039	f56fe204-5dd1-ba97-752f-5a975d297d97	Moved	k2	{"at": "2026-03-06T08:03:00Z", "day": "2026-02-15", "qty": 34.5, "place": "place 2", "document": {"n": 23}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	24	2026-12-26T15:10:39.696Z-000a	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-700a-a955-b1a3f2ed068e	03ad41b9e47170f6375409a2c831c52e	ebc33f81-14e9-ef2e-6c36-187d56fe64c2	Moved	k3	{"at": "2026-03-07T08:04:00Z", "day": "2026-02-16", "qty": 36.0, "place": "place 0", "document": {"n": 24}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	25	2026-12-26T15:10:39.696Z-000b	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-700b-b22b-691cea8c315d	7bc5af1e3ac34695f128c0d1d9e4fb24	c3103196-3a5c-6e7e-0f51-a78b7f015fe5	Moved	k4	{"at": "2026-03-08T08:05:00Z", "day": "2026-02-17", "qty": 37.5, "place": "place 1", "document": {"n": 25}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	26	2026-12-26T15:10:39.696Z-000c	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-700c-8f84-1ecc38c7053b	2e8be17d4567a312c0a64420b539b6d5	b2303ea0-bea6-e5dc-de83-33acb4afbae9	Moved	k5	{"at": "2026-03-09T08:06:00Z", "day": "2026-02-18", "qty": 39.0, "place": "place 2", "document": {"n": 26}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	27	2026-12-26T15:10:39.696Z-000d	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-700d-bd55-ec2711baa69d	f10980e5ac2c5275d398daf3459df516	becd1469-f7ae-fd56-d795-f2875d5e22dc	Moved	k6	{"at": "2026-03-01T08:07:00Z", "day": "2026-02-10", "qty": 40.5, "place": "place 0", "document": {"n": 27}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	28	2026-12-26T15:10:39.696Z-000e	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6850-700e-b055-743188790c70	e7f4cc04ad1e60c86305efd26b803e45	b344e7c0-0304-855e-c870-ed13c5e2d56c	Moved	k0	{"at": "2026-03-02T08:08:00Z", "day": "2026-02-11", "qty": 42.0, "place": "place 1", "document": {"n": 28}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	29	2026-12-26T15:10:39.697Z-0000	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7000-a3fb-bb1e10edd29b	9265a00e77d1b33293b623c2b8177c71	77ffb15b-708c-64af-ea4a-13dfc8c77605	Moved	k1	{"at": "2026-03-03T08:09:00Z", "day": "2026-02-12", "qty": 43.5, "place": "place 2", "document": {"n": 29}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	30	2026-12-26T15:10:39.697Z-0001	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7001-8043-656c3d2eb93c	a7e72db2307cae210b3b7e1628e9f881	657457e4-1f08-8e01-5b54-09a8fe4e233e	Moved	k2	{"at": "2026-03-04T08:00:00Z", "day": "2026-02-13", "qty": 45.0, "place": "place 0", "document": {"n": 30}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	31	2026-12-26T15:10:39.697Z-0002	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7002-99a3-7eeee6f09243	96d54cc67736016704b63b0a6e985b63	24e84628-da96-0acb-b748-e226840e2488	Moved	k3	{"at": "2026-03-05T08:01:00Z", "day": "2026-02-14", "qty": 46.5, "place": "place 1", "document": {"n": 31}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	32	2026-12-26T15:10:39.697Z-0003	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7003-8f7c-81891e90e96f	94d8cf328a0e7c8f17c2ea453e3e08d1	ad4eb06b-1c55-4297-ec48-3994e33ded82	Moved	k4	{"at": "2026-03-06T08:02:00Z", "day": "2026-02-15", "qty": 48.0, "place": "place 2", "document": {"n": 32}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	33	2026-12-26T15:10:39.697Z-0004	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7004-bff9-388911465be2	e243aef7b52c7090065c4345f28aab8d	6b72e8fb-fd1a-4e9c-9294-2394f2da6d41	Moved	k5	{"at": "2026-03-07T08:03:00Z", "day": "2026-02-16", "qty": 49.5, "place": "place 0", "document": {"n": 33}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	34	2026-12-26T15:10:39.697Z-0005	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7005-96e6-109e4e7fa9d0	2baae660e2de5cf0123633319d1ceb83	4249ed10-f78a-ef88-e5e9-a47c4bdbbf1c	Moved	k6	{"at": "2026-03-08T08:04:00Z", "day": "2026-02-17", "qty": 51.0, "place": "place 1", "document": {"n": 34}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	35	2026-12-26T15:10:39.697Z-0006	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6851-7006-bf9c-8cee8399c435	11ab4b1589e20abbf9708ae88dd33645	36dc4e9e-5283-745d-c398-da924e3e31ad	Moved	k0	{"at": "2026-03-09T08:05:00Z", "day": "2026-02-18", "qty": 52.5, "place": "place 2", "document": {"n": 35}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	36	2026-12-26T15:10:39.698Z-0000	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7000-a4a4-75341f219ac8	306cb679580a9ee7a5825440134e92f0	762c6232-3aa6-b8b8-762f-e05d5577f67e	Moved	k1	{"at": "2026-03-01T08:06:00Z", "day": "2026-02-10", "qty": 54.0, "place": "place 0", "document": {"n": 36}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	37	2026-12-26T15:10:39.698Z-0001	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7001-98ac-307011aa953e	41e3b17fb22d7119942aeaac075fee61	fc4e5c95-fb35-72e8-e180-ec2ca4cb768b	Moved	k2	{"at": "2026-03-02T08:07:00Z", "day": "2026-02-11", "qty": 55.5, "place": "place 1", "document": {"n": 37}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	38	2026-12-26T15:10:39.698Z-0002	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7002-bbf3-e5a950d6d394	c6decdd704ae1677311528188ea901fa	f6ae1277-1d4b-f37a-cd41-7d17adfb65b5	Moved	k3	{"at": "2026-03-03T08:08:00Z", "day": "2026-02-12", "qty": 57.0, "place": "place 2", "document": {"n": 38}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	39	2026-12-26T15:10:39.698Z-0003	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7003-be1a-f35b49378396	9f503b96e6984a793994025d6ac78e6d	80b00152-17e3-af3c-1632-b781767e6bad	Moved	k4	{"at": "2026-03-04T08:09:00Z", "day": "2026-02-13", "qty": 58.5, "place": "place 0", "document": {"n": 39}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	40	2026-12-26T15:10:39.698Z-0004	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7004-8198-434a84459e95	45e3ae976d960f59f6d90cc381c577f2	82f24760-a798-2c48-355a-dc67d364b380	Moved	k5	{"at": "2026-03-05T08:00:00Z", "day": "2026-02-14", "qty": 60.0, "place": "place 1", "document": {"n": 40}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	41	2026-12-26T15:10:39.698Z-0005	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7005-909c-baa839b1bc85	c3501246c3f06ce36646f28aaa194278	fafd8ca7-9284-4a3f-b59b-79a907cc1825	Moved	k6	{"at": "2026-03-06T08:01:00Z", "day": "2026-02-15", "qty": 61.5, "place": "place 2", "document": {"n": 41}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	42	2026-12-26T15:10:39.698Z-0006	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7006-94e1-18ef3c630835	91132af4d7e69bf46533354d389b6715	918f7681-4d6e-7f71-04bb-ea7744043bca	Moved	k0	{"at": "2026-03-07T08:02:00Z", "day": "2026-02-16", "qty": 63.0, "place": "place 0", "document": {"n": 42}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	43	2026-12-26T15:10:39.698Z-0007	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7007-92f5-890853f37dfd	6e869f5e73f927313f185f2542b92e65	e67feb27-fa3a-7de6-a29f-ff7681fc0b29	Moved	k1	{"at": "2026-03-08T08:03:00Z", "day": "2026-02-17", "qty": 64.5, "place": "place 1", "document": {"n": 43}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	44	2026-12-26T15:10:39.698Z-0008	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7008-8089-f6ae77b76d04	ca1f6afee6eb6dc9941023d0dc686d7d	1c92b0aa-829c-0e20-867c-e67e4d0af470	Moved	k2	{"at": "2026-03-09T08:04:00Z", "day": "2026-02-18", "qty": 66.0, "place": "place 2", "document": {"n": 44}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	45	2026-12-26T15:10:39.698Z-0009	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-7009-96f2-963da2f6877e	2bc33a1909cc6d5522c5fc9efb105fb5	1f220cb7-7a49-1615-05d5-e3286f11e90d	Moved	k3	{"at": "2026-03-01T08:05:00Z", "day": "2026-02-10", "qty": 67.5, "place": "place 0", "document": {"n": 45}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	46	2026-12-26T15:10:39.698Z-000a	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-700a-b2f4-d1010e424aee	279019b1e9d7d6b6b5350e5726bcf558	7dc4cf9c-c42d-edac-94a2-782f15975c16	Moved	k4	{"at": "2026-03-02T08:06:00Z", "day": "2026-02-11", "qty": 69.0, "place": "place 1", "document": {"n": 46}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	47	2026-12-26T15:10:39.698Z-000b	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-700b-92f1-9d8c3efcd104	7aab92c277a443bee33f864d56fbe46a	74f921a3-6315-9b7b-e600-b4829bc658c5	Moved	k5	{"at": "2026-03-03T08:07:00Z", "day": "2026-02-12", "qty": 70.5, "place": "place 2", "document": {"n": 47}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	48	2026-12-26T15:10:39.698Z-000c	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-700c-88b1-78fd4d59ae8e	eed02a9dc3c3750b8ae7a92f494decab	fcedf029-047a-8432-98ea-698e5521a932	Moved	k6	{"at": "2026-03-04T08:08:00Z", "day": "2026-02-13", "qty": 72.0, "place": "place 0", "document": {"n": 48}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	49	2026-12-26T15:10:39.698Z-000d	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-700d-8711-c73af46aaadd	c1634a37613cd8f8cad5006db4deb52b	0ae02f98-e69c-2983-a12a-021a3e41ec68	Moved	k0	{"at": "2026-03-05T08:09:00Z", "day": "2026-02-14", "qty": 73.5, "place": "place 1", "document": {"n": 49}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	50	2026-12-26T15:10:39.698Z-000e	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6852-700e-82bf-b9d6581eb7a7	10f9ff4f87684f0a01cc9a87f4334ad3	f1a38a73-651e-9b14-d1c2-afc87b47379e	Moved	k1	{"at": "2026-03-06T08:00:00Z", "day": "2026-02-15", "qty": 75.0, "place": "place 2", "document": {"n": 50}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	51	2026-12-26T15:10:39.699Z-0000	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7000-b973-6cc1d54a3cdb	60207d7cbc90c7e7e2173655e911b135	f10b456c-9077-311e-1969-305e81f39e6c	Moved	k2	{"at": "2026-03-07T08:01:00Z", "day": "2026-02-16", "qty": 76.5, "place": "place 0", "document": {"n": 51}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	52	2026-12-26T15:10:39.699Z-0001	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7001-bab4-6d00a853f402	83e37d8a3ccb253cfadf5a5faabd1fc7	de5821a0-36e8-97be-5f1b-027b5d5e6811	Moved	k3	{"at": "2026-03-08T08:02:00Z", "day": "2026-02-17", "qty": 78.0, "place": "place 1", "document": {"n": 52}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	53	2026-12-26T15:10:39.699Z-0002	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7002-8b40-151d549d1e54	dac2d2163bd4a7d8b8d4681194f809ec	5f4a23e6-6933-1afc-7d52-05a2c042c6dc	Moved	k4	{"at": "2026-03-09T08:03:00Z", "day": "2026-02-18", "qty": 79.5, "place": "place 2", "document": {"n": 53}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	54	2026-12-26T15:10:39.699Z-0003	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7003-8741-7560babeb9ef	eb0e6f273c1d1009a3ddcb89e92e245f	5da217d9-a78a-ccbc-b03e-9d8a35588d2f	Moved	k5	{"at": "2026-03-01T08:04:00Z", "day": "2026-02-10", "qty": 81.0, "place": "place 0", "document": {"n": 54}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	55	2026-12-26T15:10:39.699Z-0004	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7004-81d8-9eeee545731f	aee57d66c4f1974c0f307d2b0200f5aa	b892dd2d-6a84-d9a7-8d3f-a4d884c611b7	Moved	k6	{"at": "2026-03-02T08:05:00Z", "day": "2026-02-11", "qty": 82.5, "place": "place 1", "document": {"n": 55}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	56	2026-12-26T15:10:39.699Z-0005	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7005-af9a-6f5586ed2128	ae781f08d95228b0ea3ee3a218c7ec11	92b7ac28-b417-f044-c20a-25ca7eb5b248	Moved	k0	{"at": "2026-03-03T08:06:00Z", "day": "2026-02-12", "qty": 84.0, "place": "place 2", "document": {"n": 56}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	57	2026-12-26T15:10:39.699Z-0006	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7006-bc05-a43247b2cb64	1bdf979c645e4a3b6f5a9bd739956e77	93722ac5-0bc6-65a1-9e61-8aaaf90426a9	Moved	k1	{"at": "2026-03-04T08:07:00Z", "day": "2026-02-13", "qty": 85.5, "place": "place 0", "document": {"n": 57}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	58	2026-12-26T15:10:39.699Z-0007	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7007-8a6e-df77b4be4d23	1a8973a7ae0775b5166bb2e7a9cd55f2	965e7c5a-85fb-8dba-b9ae-fda78b8fbcd3	Moved	k2	{"at": "2026-03-05T08:08:00Z", "day": "2026-02-14", "qty": 87.0, "place": "place 1", "document": {"n": 58}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	59	2026-12-26T15:10:39.699Z-0008	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7008-bb9c-afe7c64c42d8	9031029e5d1625d1f7a84ee0c857b6f3	de298858-bece-996e-f4bd-980217cc8d9e	Moved	k3	{"at": "2026-03-06T08:09:00Z", "day": "2026-02-15", "qty": 88.5, "place": "place 2", "document": {"n": 59}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	60	2026-12-26T15:10:39.699Z-0009	2026-12-26T15:10:39.694Z-0000	0	01a2b2e7-6853-7009-a64e-daf3735f8da5	0e2c82cad7dffa60078ce3b7c7214ed2	6639486b-f785-0679-b904-a8ad33ef87ff	Moved	k4	{"at": "2026-03-07T08:00:00Z", "day": "2026-02-16", "qty": 90.0, "place": "place 0", "document": {"n": 60}}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	61	2026-12-26T15:10:39.723Z-0000	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7000-9796-0a221403f1a6	abeb5d14549d6d80911303ba0643ca48	c2195bc3-fa48-70b8-d13d-78a510c6e28e	Taken	k1	{"qty": 2}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	62	2026-12-26T15:10:39.723Z-0001	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7001-a771-7909fee618fd	165f5ea505db6d99437efa10017dca45	be55df12-108c-31ae-5746-aa388ee010d0	Labelled	k1	{"label": "a"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	63	2026-12-26T15:10:39.723Z-0002	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7002-a971-0ee2891083a4	3903a493a65a5b34eb7f578125ee4fb9	c2a84293-c4c7-b747-ee0d-4bba77eec7bc	Labelled	k1	{"label": "b"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	64	2026-12-26T15:10:39.723Z-0003	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7003-b1a1-dd142beb1543	445b6c0b8318741a05b0e79fc9227d1d	34c02ea4-7caf-4840-69af-93a7ffc7500b	Unlabelled	k1	{"label": "a"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	65	2026-12-26T15:10:39.723Z-0004	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7004-9ca8-9c1e0db71c11	1ef7d7b16825854bf74387efd9e128d2	73804079-232b-bcb8-ce73-8f9b6dff47c5	Switched	k2	{"on": true}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	66	2026-12-26T15:10:39.723Z-0005	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7005-91bc-189fb68b58c2	fd20a8c0ecb502df4ba06f3195a848ee	51237c20-3571-e882-601d-0613071c2b69	Noted	k2	{"name": "n", "note": "é"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	67	2026-12-26T15:10:39.723Z-0006	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7006-a8b2-16546ec0e8ee	8a7a89eda0254d91b85593e9cc507a7e	ab487124-3a18-3f91-f2eb-78ee87ce6e1b	Gone	k3	{}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	68	2026-12-26T15:10:39.723Z-0007	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7007-9249-cb283a219341	cc49e916bd9b7494aed2f9c442e71df7	ac34e9c7-8841-fe67-3e3b-c3bed83b3a3e	Checked	k4	{"qty": 1}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	69	2026-12-26T15:10:39.723Z-0008	2026-12-26T15:10:39.723Z-0000	0	01a2b2e7-686b-7008-8703-bbf1810b0ce8	cdd5eb5d133dc4d3d3d9a9ea37366a4a	e1e218a3-04e6-a268-2f37-ca70d627d16c	Moved	k5	{"qty": "no number"}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	70	2026-12-26T15:10:39.735Z-0000	2026-12-26T15:10:39.735Z-0000	0	09d62d9d-d34c-5252-b955-55d855193c29	f1f57acea75c6cc316dc11e7a3b47475	fde1d4e4-df49-d7c9-0df9-8ce1444a708a	gundb.Reverted	k6	{}	{"reverts": ["01a2b2e7-684f-7004-9818-f9b568eb9193"]}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	71	2026-12-26T15:10:39.736Z-0000	2026-12-26T15:10:39.735Z-0000	0	2f255247-2629-50dd-b4a2-478bb81900f4	da5633e5ad6d3ddece029b6668278de9	942b4914-d7aa-312a-97c4-e9e86dccc582	gundb.Reverted	k6	{}	{"reverts": ["01a2b2e7-6852-700c-88b1-78fd4d59ae8e"]}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	72	2026-12-26T15:10:39.736Z-0001	2026-12-26T15:10:39.735Z-0000	0	4d17a01c-8c94-5d5f-b2b2-0494088c2a46	d48e2d824dee15b74456bec6c929fa9f	7347da84-fd8b-cfb1-4f05-dcc1ebaaa006	gundb.Reverted	k6	{}	{"reverts": ["01a2b2e7-6850-7006-9867-268afcf9aa34"]}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	73	2026-12-26T15:10:39.736Z-0002	2026-12-26T15:10:39.735Z-0000	0	99a1e846-b1ec-5a2f-8caf-318dbced5690	2272d8e39139c7d6503e88bf420f0d93	0167057f-bacb-fde6-07bf-9a02aa2c2904	gundb.Reverted	k6	{}	{"reverts": ["01a2b2e7-6851-7005-96e6-109e4e7fa9d0"]}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	74	2026-12-26T15:10:39.747Z-0000	2026-12-26T15:10:39.746Z-0000	0	01a2b2e7-6883-7000-9c74-0a5957260d99	47d0071474116dadf6bd98ef347dce64	a987b2c8-7f39-4814-2ecd-99dfcf83c268	Moved	k1	{"qty": 1}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	67622c049617-0	1	2026-12-26T15:10:44.512Z-0002	2026-12-26T15:10:44.512Z-0002	0	01a2b2e7-7b20-7002-a3f0-05c04487b82a	fbf5a7d6dfc6a4beca3725b22bf17baf	58be0ca0-efb1-4e6d-2962-d8711b8e2f06	Moved	k1	{"qty": 100}	{}
35165a0e-92f3-48e5-8143-d992083644b5	1e6967c1db86-0	1	2026-12-26T15:10:44.512Z-0003	2026-12-26T15:10:44.512Z-0003	1	01a2b2e7-6acf-71c4-b79e-ce769de79039	877187b169d2661233109bda48eda892	6a76e205-e6cb-9aa5-9a21-177cc29c6e87	Moved	k1	{"at": "2026-03-09T10:00:00Z", "qty": 7, "place": "boat"}	{}
35165a0e-92f3-48e5-8143-d992083644b5	1e6967c1db86-0	2	2026-12-26T15:10:44.512Z-0004	2026-12-26T15:10:44.512Z-0004	1	01a2b2e7-6ae8-7d9f-9836-99c771bf23ad	d6a310a20f3ba38c0001d650e9c5a366	8d534df2-fba1-e715-1b7d-c12df2891be2	Moved	new	{"qty": 8, "place": "boat"}	{}
\.


--
-- Data for Name: product; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.product (id, title, price) FROM stdin;
1	Lamp	35.00
\.


--
-- Data for Name: stock; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.stock (key, total, events, mean, "least", most, last, first, latest, places, labels, sure, is_on, is_off, notes) FROM stdin;
k0	378	8	47.25	2026-03-02 08:08:00+00	2026-02-18	place 2	{"n": 7}	place 2	{"place 2"}	{}	{}	f	f	{}
k5	354	8	44.25	2026-03-01 08:04:00+00	2026-02-18	place 0	{"n": 5}	place 2	{"place 0"}	{}	{}	f	f	{}
k2	405	11	45	2026-03-01 08:09:00+00	2026-02-18	place 1	{"n": 2}	place 2	{"place 1"}	{}	{}	t	t	{"n": "é"}
k4	432	10	43.3	2026-03-01 08:08:00+00	2026-02-18	place 0	{"n": 4}	place 2	{"place 0"}	{}	{}	f	f	{}
k6	204	4	51	2026-03-01 08:07:00+00	2026-02-15	place 1	{"n": 13}	place 2	{"place 1"}	{}	{}	f	f	{}
k1	497.5	16	38.5769230769230769	2026-03-01 08:06:00+00	2026-02-18	boat	{"n": 1}	boat	{boat}	{b}	{b}	f	f	{}
new	8	1	8	\N	\N	boat	\N	\N	{boat}	{}	{}	f	f	{}
\.


--
-- Data for Name: product; Type: TABLE DATA; Schema: tracked; Owner: postgres
--

COPY tracked.product (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	1	2026-12-26T15:10:39.806Z-0000	2026-12-26T15:10:39.803Z-0000	0	93e07f4c-cca5-5ade-b5cc-1aa82a05d6b8	d27ecbd7bfaec23c8cbc7f8f6d57ca82	e1dbff33-a205-9044-277c-8edb82603057	Inserted	1	{"id": 1, "name": "Lamp", "price": 40.00}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	2	2026-12-26T15:10:39.806Z-0001	2026-12-26T15:10:39.803Z-0000	0	fe1d6ba7-7a43-5bce-a21f-83e961d8303b	e254fd3161e724fabde7b6e9e0c10229	3e19c841-98f3-6de8-a650-6e50fe386db4	Inserted	2	{"id": 2, "name": "Chair", "price": 90.00}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	3	2026-12-26T15:10:39.832Z-0000	2026-12-26T15:10:39.832Z-0000	0	01a2b2e7-68d8-7000-bdfc-45dd78665648	e8d1156aff08cefd816649f84c5d3f73	14670084-1ef7-1d3b-1521-c59c69869581	Updated	1	{"price": 35.00}	{}
bbd44dc3-f2ba-4504-b08b-bc53a5817d5c	c237d197c0f6-0	4	2026-12-26T15:10:39.852Z-0000	2026-12-26T15:10:39.852Z-0000	0	01a2b2e7-68ec-7000-bbfd-6b48b5f2d3e3	f7b38dda6245d4986ed9d6b1f86edb31	d19669b9-f865-c2fd-488e-980e52bb2b03	Deleted	2	{}	{}
\.


--
-- Name: hlc_mark; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.hlc_mark', -9105518788989157376, true);


--
-- Name: view_number; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.view_number', 2, true);


--
-- Name: product_id_seq; Type: SEQUENCE SET; Schema: public; Owner: postgres
--

SELECT pg_catalog.setval('public.product_id_seq', 2, true);


--
-- Name: definition definition_pkey; Type: CONSTRAINT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition
    ADD CONSTRAINT definition_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: audit audit_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: counted counted_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.counted
    ADD CONSTRAINT counted_pkey PRIMARY KEY (key);


--
-- Name: merged merged_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.merged
    ADD CONSTRAINT merged_pkey PRIMARY KEY (id);


--
-- Name: moves moves_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves
    ADD CONSTRAINT moves_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: product product_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.product
    ADD CONSTRAINT product_pkey PRIMARY KEY (id);


--
-- Name: stock stock_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.stock
    ADD CONSTRAINT stock_pkey PRIMARY KEY (key);


--
-- Name: product product_pkey; Type: CONSTRAINT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product
    ADD CONSTRAINT product_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: definition_hlc_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE INDEX definition_hlc_idx ON gundb.definition USING btree (hlc);


--
-- Name: definition_id_site_expr_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE UNIQUE INDEX definition_id_site_expr_idx ON gundb.definition USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: definition_key_hlc_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE INDEX definition_key_hlc_idx ON gundb.definition USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: audit_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX audit_hlc_idx ON public.audit USING btree (hlc);


--
-- Name: audit_id_site_expr_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE UNIQUE INDEX audit_id_site_expr_idx ON public.audit USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: audit_key_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX audit_key_hlc_idx ON public.audit USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: moves_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX moves_hlc_idx ON public.moves USING btree (hlc);


--
-- Name: moves_id_site_expr_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE UNIQUE INDEX moves_id_site_expr_idx ON public.moves USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: moves_key_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX moves_key_hlc_idx ON public.moves USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: product_hlc_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_hlc_idx ON tracked.product USING btree (hlc);


--
-- Name: product_id_site_expr_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE UNIQUE INDEX product_id_site_expr_idx ON tracked.product USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: product_key_hlc_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_key_hlc_idx ON tracked.product USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: product_key_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_key_idx ON tracked.product USING btree (key) WHERE ((key IS NOT NULL) AND (type <> 'Updated'::text));


--
-- Name: definition gundb_guard; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON gundb.definition FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: definition gundb_guard_truncate; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON gundb.definition FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: definition zz_gundb_stamp; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON gundb.definition FOR EACH ROW EXECUTE FUNCTION gundb.stamp('gundb');

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: audit gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON public.audit FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: counted gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.counted FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view();

ALTER TABLE public.counted ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: moves gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON public.moves FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: stock gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.stock FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view();

ALTER TABLE public.stock ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: audit gundb_guard_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON public.audit FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: moves gundb_guard_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON public.moves FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: product gundb_track; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_track AFTER INSERT OR DELETE OR UPDATE ON public.product FOR EACH ROW EXECUTE FUNCTION gundb.track('product', 'title', 'name');

ALTER TABLE public.product ENABLE ALWAYS TRIGGER gundb_track;


--
-- Name: product gundb_track_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_track_truncate BEFORE TRUNCATE ON public.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.track();

ALTER TABLE public.product ENABLE ALWAYS TRIGGER gundb_track_truncate;


--
-- Name: audit zz_gundb_stamp; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON public.audit FOR EACH ROW EXECUTE FUNCTION gundb.stamp('audit');

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: moves zz_gundb_stamp; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON public.moves FOR EACH ROW EXECUTE FUNCTION gundb.stamp('moves');

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: moves zz_gundb_views; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_views AFTER INSERT ON public.moves FOR EACH STATEMENT EXECUTE FUNCTION gundb.maintain();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER zz_gundb_views;


--
-- Name: product gundb_guard; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON tracked.product FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: product gundb_guard_tracked; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard_tracked BEFORE INSERT ON tracked.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_tracked();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard_tracked;


--
-- Name: product gundb_guard_truncate; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON tracked.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: product zz_gundb_stamp; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON tracked.product FOR EACH ROW EXECUTE FUNCTION gundb.stamp('product');

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: SCHEMA tracked; Type: ACL; Schema: -; Owner: postgres
--

GRANT USAGE ON SCHEMA tracked TO PUBLIC;


--
-- Name: TABLE definition; Type: ACL; Schema: gundb; Owner: postgres
--

GRANT SELECT ON TABLE gundb.definition TO PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict JmiT57ZDfsstGSYgN29URTQNgSNJHHphSSnhpiphNOioueyU7ymTivqWHJ9huix

